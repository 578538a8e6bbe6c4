import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { credentials, status } from '@grpc/grpc-js';
import {
  type HealthCheckResponse,
  HealthClient,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '@r-db/proto/generated/grpc/health/v1/health.ts';
import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionClient as V1,
} from '@r-db/proto/generated/grpc/reflection/v1/reflection.ts';
import { ServerReflectionClient as V1alpha } from '@r-db/proto/generated/grpc/reflection/v1alpha/reflection.ts';
import { GetRequest, type GetResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { UserDirectory } from '../access/user-directory.ts';
import { Batches } from '../replication/batches.ts';
import { ClientTime } from '../runtime/client-time.ts';
import { Turn } from '../runtime/turn.ts';
import { indexDescriptors } from './descriptors.ts';
import { startGrpcServer } from './grpc-server.ts';
import { callWindowBytes, connectionWindowBytes } from './limits.ts';
import {
  callUnary,
  failureOf,
  type GrpcHarness,
  startGrpcHarness,
} from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

describe('the gRPC server', () => {
  let engine: MemoryEngine;
  let harness: GrpcHarness;

  beforeEach(async () => {
    engine = new MemoryEngine({ shards: 4 });
    engine.leadAll();
    harness = await startGrpcHarness(engine.asEngine(), { connectionsMax: 2 });
  });

  afterEach(async () => {
    await harness[Symbol.asyncDispose]();
    expect(harness.faults).to.deep.equal([]);
  });

  const get = (): Promise<GetResponse> =>
    callUnary(
      harness.keyValue,
      harness.keyValue.get,
      GetRequest.fromPartial({ key: Buffer.from('a') }),
    );

  it('lets a client send a long value in few turns of the event loop', async () => {
    const session = connectHttp2(`http://${harness.address}`);
    await once(session, 'remoteSettings');
    expect(session.remoteSettings.initialWindowSize).to.equal(callWindowBytes);
    const stream = session.request({
      ':method': 'POST',
      ':path': '/rdb.v1.KeyValue/Get',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.resume().end(Buffer.alloc(5));
    await once(stream, 'close');
    expect(session.state.remoteWindowSize).to.be.greaterThan(connectionWindowBytes * 0.9);
    session.destroy();
  });

  it('reports its health, and changes of it', async () => {
    const health = new HealthClient(harness.address, credentials.createInsecure());
    const check = (service: string): Promise<HealthCheckResponse> =>
      callUnary(health, health.check, { service });
    expect((await check('')).status).to.equal(ServingStatus.SERVING);
    expect((await check('rdb.v1.KeyValue')).status).to.equal(ServingStatus.SERVING);
    expect(await failureOf(check('nonsense'))).to.include({ code: status.NOT_FOUND });
    const stream = health.watch({ service: 'rdb.v1.Cluster' });
    stream.on('error', () => undefined);
    const states = stream[Symbol.asyncIterator]() as AsyncIterator<HealthCheckResponse>;
    expect((await states.next()).value).to.deep.equal({ status: ServingStatus.SERVING });
    harness.server.setServing(false);
    expect((await states.next()).value).to.deep.equal({ status: ServingStatus.NOT_SERVING });
    expect((await check('')).status).to.equal(ServingStatus.NOT_SERVING);
    stream.cancel();
    health.close();
  });

  for (const [name, Client] of [
    ['v1', V1],
    ['v1alpha', V1alpha],
  ] as const) {
    it(`shows services and files by reflection ${name}`, async () => {
      const client = new Client(harness.address, credentials.createInsecure());
      const stream = client.serverReflectionInfo();
      const questions: ServerReflectionRequest['messageRequest'][] = [
        { $case: 'listServices', value: '*' },
        { $case: 'fileContainingSymbol', value: 'rdb.v1.KeyValue' },
        { $case: 'fileContainingSymbol', value: 'rdb.v1.KeyValue.Get' },
        { $case: 'fileByFilename', value: 'google/rpc/status.proto' },
        { $case: 'fileContainingSymbol', value: 'no.Such' },
        { $case: 'allExtensionNumbersOfType', value: 'rdb.v1.GetRequest' },
        { $case: 'fileContainingExtension', value: { containingType: 'x', extensionNumber: 1 } },
        undefined,
      ];
      for (const messageRequest of questions) stream.write({ host: 'h', messageRequest });
      stream.end();
      const answers: ServerReflectionResponse[] = [];
      for await (const answer of stream as AsyncIterable<ServerReflectionResponse>) {
        answers.push(answer);
      }
      const values = answers.map(({ messageResponse }) => messageResponse);
      expect(values.map((value) => value?.$case)).to.deep.equal([
        'listServicesResponse',
        'fileDescriptorResponse',
        'fileDescriptorResponse',
        'fileDescriptorResponse',
        'errorResponse',
        'allExtensionNumbersResponse',
        'errorResponse',
        'errorResponse',
      ]);
      expect(values[0]?.value).to.deep.equal({
        service: [
          'rdb.v1.KeyValue',
          'rdb.v1.Cluster',
          'rdb.v1.Backup',
          'grpc.health.v1.Health',
          'grpc.reflection.v1.ServerReflection',
          'grpc.reflection.v1alpha.ServerReflection',
        ].map((service) => ({ name: service })),
      });
      // A generic client needs this: all files together declare every type of the service.
      const files =
        values[1]?.$case === 'fileDescriptorResponse' ? values[1].value.fileDescriptorProto : [];
      expect(files.length).to.equal(3); // key_value, common, errors
      const { fileOfSymbol } = indexDescriptors(setOf(files));
      for (const symbol of [
        'rdb.v1.SetRequest',
        'rdb.v1.ErrorReason',
        'rdb.v1.RequestId.session',
      ]) {
        expect(fileOfSymbol.has(symbol), symbol).to.equal(true);
      }
      client.close();
    });
  }

  it('closes connections above its maximum', async () => {
    await get();
    expect(harness.server.connections()).to.equal(1);
    const second = connect(harness.server.port, '127.0.0.1');
    await once(second, 'connect');
    const third = connect(harness.server.port, '127.0.0.1');
    await once(third, 'close');
    expect(harness.countRefusals()).to.equal(1);
    second.destroy();
    expect(await get()).to.include({ found: false });
  });

  it('ends endless calls when it closes, without waiting for the grace period', async () => {
    const health = new HealthClient(harness.address, credentials.createInsecure(), {
      channelOverride: harness.keyValue.getChannel(),
    });
    const ends = [
      health.watch({ service: '' }),
      harness.cluster.topology({}),
      harness.keyValue.stream(),
    ].map((stream) => {
      stream.on('error', () => undefined);
      stream.resume();
      return new Promise((resolve) => stream.once('status', ({ code }) => resolve(code)));
    });
    await get();
    const started = performance.now();
    await harness.server.close(60_000);
    expect(await Promise.all(ends)).to.deep.equal([status.OK, status.OK, status.UNAVAILABLE]);
    expect(performance.now() - started).to.be.below(5_000);
  });

  it("survives clients that don't speak HTTP/2", async () => {
    const socket = connect(harness.server.port, '127.0.0.1');
    socket.on('error', () => undefined);
    socket.resume();
    socket.end('*1\r\n$4\r\nPING\r\n');
    await once(socket, 'close');
    expect(await get()).to.include({ found: false });
  });

  it('rejects if the address is in use', async () => {
    let failure: NodeJS.ErrnoException | undefined;
    const clock = { nowMs: () => 0, monotonicMs: () => 0 };
    try {
      await startGrpcServer({
        users: new UserDirectory(),
        engine: engine.asEngine(),
        clock,
        time: new ClientTime({ clock, turn: new Turn() }),
        topology: { current: () => undefined, subscribe: () => () => undefined },
        identity: { cluster: 'c', node: 'n', incarnation: 'i', version: 'v' },
        figures: () => ({ uptimeMs: 0, connections: 0, anyPort: 0 }),
        batches: new Batches({ engine: engine.asEngine(), onGathered: () => undefined }),
        otherLeader: () => undefined,
        sessions: () => undefined,
        isReplicated: () => false,
        readCopy: () => 'elsewhere' as const,
        requestMove: async () => undefined,
        handOver: async () => undefined,
        onUnrecorded: () => undefined,
        host: '192.0.2.1',
        port: 0,
        connectionsMax: 1,
        callBytesMax: 1,
        onCutOff: () => undefined,
        onRefused: () => undefined,
        onFault: () => undefined,
      });
    } catch (error) {
      failure = error as NodeJS.ErrnoException;
    }
    expect(failure?.code).to.equal('EADDRNOTAVAIL');
  });
});

/** Returns a `FileDescriptorSet` with these files. */
function setOf(files: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(
    files.map((file) => {
      const prefix = [0x0a];
      for (let left = file.length; ; left >>>= 7) {
        prefix.push(left > 127 ? (left & 127) | 128 : left);
        if (left <= 127) break;
      }
      return Buffer.concat([Buffer.from(prefix), file]);
    }),
  );
}
