/** Makes the lower layer: only Node.js and its libraries. There is no shell and no tool. */
import { copyFileSync, existsSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { hashOf, once } from '../cluster/cache.ts';
import type { Layout } from '../cluster/layout.ts';
import { runCommand } from '../cluster/run-command.ts';
import { digestOf, type Layer, layerOf } from './archive.ts';

/** The path of Node.js in the public image. */
export const nodePath = '/usr/local/bin/node';

/** The lowest layer of the image: Node.js and its libraries. Its files are in the cache. */
export interface Base {
  readonly root: string;
  readonly layer: Layer;
  readonly key: string;
  /** Source paths of its files on this machine. */
  readonly files: readonly string[];
}

/** Makes the layer unless the cache contains it. */
export async function baseLayer(layout: Layout): Promise<Base> {
  const node = realpathSync(process.execPath);
  const libraries = await librariesOf(node);
  const digests = await Promise.all([node, ...libraries].map(digestOf));
  const places = placeLibraries(libraries);
  const key = hashOf(...places.values(), ...digests, accounts);
  const folder = join(layout.cache, `image-base-${key}`);
  await once(folder, 'the base of the image', async (attempt) => {
    const root = join(attempt, 'root');
    const copy = (from: string, to: string) => {
      mkdirSync(dirname(join(root, to)), { recursive: true });
      copyFileSync(from, join(root, to));
    };
    copy(node, nodePath);
    for (const [library, place] of places) copy(library, place);
    for (const name of ['etc', 'tmp', 'app']) mkdirSync(join(root, name), { recursive: true });
    writeFileSync(join(root, 'etc', 'passwd'), accounts);
    await layerOf(root, join(attempt, 'layer.tar'));
  });
  const archive = join(folder, 'layer.tar');
  const layer = { archive, digest: await digestOf(archive) };
  return { root: join(folder, 'root'), layer, key, files: [node, ...libraries] };
}

/**
 * Returns the path of each library in the image. The image has no `ld.so.cache`, so the loader only searches
 * its default folders, such as that of the C library. The program names the loader by its path.
 */
export function placeLibraries(libraries: readonly string[]): ReadonlyMap<string, string> {
  const libc = libraries.find(isLibc);
  const placeOf = (path: string): string =>
    libc === undefined || basename(path).startsWith('ld-')
      ? path
      : join(dirname(libc), basename(path));
  return new Map(libraries.map((path) => [path, placeOf(path)]));
}

/** Returns the folder of this machine's C library, which a loader also searches without `ld.so.cache`. */
export async function findDefaultLibraryFolder(): Promise<string | undefined> {
  const libc = (await librariesOf(process.execPath)).find(isLibc);
  return libc && dirname(libc);
}

const isLibc = (path: string): boolean => basename(path).startsWith('libc.so');

/** The pods can use any user ID. This one has a name. */
const accounts = 'root:x:0:0::/:/sbin/nologin\nrdb:x:65532:65532::/:/sbin/nologin\n';

/**
 * Returns the libraries that `ldd` lists, and the resolver modules that older C libraries load by
 * name.
 */
async function librariesOf(program: string): Promise<readonly string[]> {
  const listed = [
    ...(await runCommand(['ldd', program])).matchAll(/(?:=> )?(\/\S+) \(0x/g),
  ].flatMap(([, path]) => path ?? []);
  const folders = new Set(listed.map((path) => dirname(path)));
  const resolver = [...folders].flatMap((folder) =>
    ['libnss_dns.so.2', 'libnss_files.so.2', 'libresolv.so.2'].map((name) => join(folder, name)),
  );
  return [...new Set([...listed, ...resolver.filter((path) => existsSync(path))])].sort();
}
