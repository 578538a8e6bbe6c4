import { expect } from 'chai';
import { describe, it } from 'mocha';
import { BoundedJson, OversizedObject } from './bounded-json.ts';
import { kubeconfigTextConnection } from './kubeconfig.ts';
import { KubernetesClient } from './kubernetes-client.ts';
import { jsonDepthMax } from './limits.ts';
import { resourceTypes } from './resources.ts';
import { FakeApi } from './testing/fake-api.ts';

function parseList(text: string, chunkBytes = 7): unknown {
  const parser = new BoundedJson('list', { bytesMax: 1_000 });
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    parser.addChunk(bytes.subarray(at, at + chunkBytes));
  }
  return parser.finishText();
}

describe('bounded JSON', () => {
  const metadata = { name: 'a"€\\', namespace: 'b', uid: 'c', resourceVersion: '1' };
  const small = { metadata, $: 0, items: [{ '"}': '\\"]}{[,:€\\' }, null, [[1.5]]] };
  const oversized = (kept: object) => Object.assign(new OversizedObject(), { metadata: kept });

  it('replaces only the large objects, wherever the chunks end', () => {
    const decoy = { metadata: { name: 'decoy' } };
    const items = [
      small,
      { data: 'x'.repeat(1_000), metadata: { ...metadata, labels: decoy.metadata }, decoy },
      { metadata, terms: Array(40).fill({}) },
      { metadata: { ...metadata, name: '"'.repeat(1_000) } },
      small,
    ];
    const rests = [metadata, metadata, { ...metadata, name: '' }].map(oversized);
    for (const chunkBytes of [1, 2, 3, 50, 10_000]) {
      const list = { metadata: { resourceVersion: '2' }, items };
      const parsed = parseList(JSON.stringify(list, null, chunkBytes % 2), chunkBytes);
      expect(parsed).to.deep.equal({ ...list, items: [small, ...rests, small] });
    }
  });

  it('replaces an object with too many levels, even a short one', () => {
    const parseNested = (levels: number) => {
      const parser = new BoundedJson('whole', { bytesMax: 1_000_000 });
      parser.addChunk(Buffer.from(`{"a":${'['.repeat(levels - 1)}${']'.repeat(levels - 1)}}`));
      return parser.finishText();
    };
    expect(parseNested(jsonDepthMax)).to.have.property('a');
    expect(parseNested(jsonDepthMax + 1)).to.be.instanceOf(OversizedObject);
  });

  it('never returns a part of a list', () => {
    const text = JSON.stringify({ items: [small, small] });
    for (let end = 1; end < text.length; end++) {
      expect(() => parseList(text.slice(0, end))).to.throw(SyntaxError);
    }
  });

  it('lets a request fail if its answer is too large', async () => {
    await using api = await FakeApi.start();
    const connection = kubeconfigTextConnection(api.kubeconfig());
    using _closing = { [Symbol.dispose]: () => connection.close() };
    const answerBytesMax = { list: 3_000, object: 1_000 };
    const client = new KubernetesClient({ connection, answerBytesMax });
    const { Event } = resourceTypes;
    const note = 'x'.repeat(1_500);
    api.objects.create(Event, 'default', { metadata: { name: 'a' }, note });
    const read = client.get(Event, { namespace: 'default', name: 'a' });
    expect(await read.catch(String)).to.match(/the answer is too large/);
    expect((await client.list(Event)).items).to.have.length(1);
    api.objects.create(Event, 'default', { metadata: { name: 'b' }, note });
    expect(await client.list(Event).catch(String)).to.match(/the answer is too large/);
  });
});
