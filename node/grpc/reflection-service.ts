/**
 * gRPC reflection, v1 and v1alpha. The descriptors are part of the program, so it needs no files
 * and also works in a bundle.
 */
import { type ServerDuplexStream, status } from '@grpc/grpc-js';
import { fileDescriptorSet } from '@r-db/proto/generated/descriptors.ts';
import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  type ServerReflectionServer,
  ServerReflectionService as ServiceV1,
} from '@r-db/proto/generated/grpc/reflection/v1/reflection.ts';
import { ServerReflectionService as ServiceV1alpha } from '@r-db/proto/generated/grpc/reflection/v1alpha/reflection.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { ClientTime } from '../runtime/client-time.ts';
import { readRequests, writeMessage } from './calls.ts';
import { type DescriptorIndex, indexDescriptors } from './descriptors.ts';

type Time = Pick<ClientTime, 'isOver' | 'nextTurn'>;
type Answer = NonNullable<ServerReflectionResponse['messageResponse']>;
type Question = NonNullable<ServerReflectionRequest['messageRequest']>;

export { ServiceV1, ServiceV1alpha };

/** `services`: full names of the services that the server has. */
export function reflectionService(services: readonly string[], time: Time): ServerReflectionServer {
  const index = indexDescriptors(Buffer.from(fileDescriptorSet, 'base64'));
  return {
    serverReflectionInfo: (call) => void answerReflection(index, services, call, time),
  };
}

async function answerReflection(
  index: DescriptorIndex,
  services: readonly string[],
  call: ServerDuplexStream<ServerReflectionRequest, ServerReflectionResponse>,
  time: Time,
): Promise<void> {
  try {
    for await (const request of readRequests(call)) {
      // Short requests have long answers, and need no login.
      if (time.isOver) await time.nextTurn();
      const messageResponse = reflectionAnswer(index, services, request.messageRequest);
      const response = { validHost: request.host, originalRequest: request, messageResponse };
      if (!(await writeMessage(call, response))) return;
    }
    call.end();
  } catch {
    // The client has cancelled the stream, so there is nobody to answer.
    call.end();
  }
}

function reflectionAnswer(
  index: DescriptorIndex,
  services: readonly string[],
  question: Question | undefined,
): Answer {
  switch (question?.$case) {
    case 'listServices': {
      const service = services.map((name) => ({ name }));
      return { $case: 'listServicesResponse', value: { service } };
    }
    case 'fileByFilename':
      return fileAnswer(index, question.value, question.value);
    case 'fileContainingSymbol':
      return fileAnswer(index, index.fileOfSymbol.get(question.value), question.value);
    case 'allExtensionNumbersOfType':
      if (index.fileOfSymbol.has(question.value)) {
        const value = { baseTypeName: question.value, extensionNumber: [] };
        return { $case: 'allExtensionNumbersResponse', value };
      }
      return errorAnswer(status.NOT_FOUND, `there is no type ${question.value}`);
    case 'fileContainingExtension':
      return errorAnswer(status.NOT_FOUND, 'there are no extensions');
    case undefined:
      return errorAnswer(status.INVALID_ARGUMENT, 'message_request must be set');
    default:
      return unreachable(question);
  }
}

function fileAnswer(index: DescriptorIndex, file: string | undefined, asked: string): Answer {
  const found = file === undefined ? undefined : index.withImports(file);
  if (found === undefined) {
    return errorAnswer(status.NOT_FOUND, `there is no file or symbol ${asked}`);
  }
  return { $case: 'fileDescriptorResponse', value: { fileDescriptorProto: found } };
}

function errorAnswer(errorCode: number, errorMessage: string): Answer {
  return { $case: 'errorResponse', value: { errorCode, errorMessage } };
}
