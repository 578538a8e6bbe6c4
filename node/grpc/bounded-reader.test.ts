import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { ServiceError } from '@grpc/grpc-js';
import { HealthService } from '@r-db/proto/generated/grpc/health/v1/health.ts';
import { ServerReflectionService } from '@r-db/proto/generated/grpc/reflection/v1/reflection.ts';
import { BackupService } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { ClusterService } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import {
  BatchRequest,
  KeyValueService,
  SetCondition,
  type SetRequest,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { batchNumbersMax, batchOperationsMax, sessionBytes } from './limits.ts';
import { type GrpcHarness, startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const repeat = (...bytes: number[]): Buffer =>
  Buffer.alloc((batchNumbersMax + 1) * bytes.length, Buffer.from(bytes));
const inFirstField = (bytes: Uint8Array): Buffer =>
  Buffer.from(new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(bytes).finish());
const unknownFields = repeat(0x78, 0);
const { batch, get, scan, stream } = KeyValueService;

describe('the decoding of a gRPC request', () => {
  let harness: GrpcHarness;
  before(async () => {
    harness = await startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine());
  });
  after(() => harness[Symbol.asyncDispose]());

  /** Returns the first answer as text, or the error. */
  function send({ path }: { readonly path: string }, request: Uint8Array): Promise<string> {
    const encode = (): Buffer => Buffer.from(request);
    const call = harness.keyValue.makeServerStreamRequest(path, encode, String, request);
    return new Promise<string>((resolve) => {
      call.on('data', resolve).on('error', ({ details }: ServiceError) => resolve(details));
    }).finally(() => call.cancel());
  }

  it('stops at too many fields, in every method', async () => {
    const services = [
      KeyValueService,
      ClusterService,
      BackupService,
      HealthService,
      ServerReflectionService,
    ];
    for (const method of services.flatMap((service) => Object.values(service))) {
      expect(await send(method, unknownFields), method.path).to.contain('too many fields');
    }
  });

  for (const [what, method, request] of [
    ['operations', batch, repeat(0x0a, 0)],
    ['operations in a stream', stream, inFirstField(repeat(0x0a, 0))],
    ['fields in one operation', batch, inFirstField(repeat(0x12, 0))],
    ['fields in a group', get, Buffer.concat([Buffer.of(0x7b), unknownFields, Buffer.of(0x7c)])],
    ['packed elements', scan, inFirstField(repeat(0))],
  ] as const) {
    it(`stops at too many ${what}`, async () => {
      expect(await send(method, request)).to.contain('too many fields');
    });
  }

  it('stops at a long name, and at a long number', async () => {
    expect(await send(HealthService.check, inFirstField(repeat(0x61)))).to.match(/^a name has/);
    const number = Buffer.concat([Buffer.of(0x78), repeat(0x80), Buffer.of(0)]);
    expect(await send(get, number)).to.equal('Error deserializing request');
  });

  it('accepts the longest batch with all fields', async () => {
    const bytes = Buffer.alloc(sessionBytes, 1);
    const value: Required<SetRequest> = {
      ...{ key: bytes, value: bytes, ifVersion: bytes, condition: SetCondition.IF_PRESENT },
      expiry: { $case: 'expireAfterMs', value: 1n },
      requestId: { session: bytes, number: 1n, answeredBelow: 1n },
    };
    const operations = Array(batchOperationsMax).fill({ request: { $case: 'set', value } });
    const request = BatchRequest.encode(BatchRequest.fromPartial({ operations })).finish();
    expect(await send(batch, request)).not.to.contain('too many fields');
  });
});
