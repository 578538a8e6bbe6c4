/** Sets Leases back, as a restore of etcd does. */
import { getItems, kubectl } from './kubectl.ts';

interface Selection {
  readonly namespace: string;
  /** A label selector. */
  readonly selector: string;
}

/** Returns a function that writes the current content of these Leases back. */
export async function saveLeases({ namespace, selector }: Selection): Promise<() => Promise<void>> {
  const saved = await getItems('lease', '-l', selector, '-n', namespace);
  return async () => {
    for (const { metadata, spec } of saved) {
      const edits = JSON.stringify([
        { op: 'replace', path: '/metadata/annotations', value: metadata.annotations },
        { op: 'replace', path: '/spec', value: spec },
      ]);
      await kubectl('patch', 'lease', metadata.name, '-n', namespace, '--type=json', '-p', edits);
    }
  };
}
