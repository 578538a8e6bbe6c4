/**
 * Makes the image of the product, which contains operator and node. It is built again only when
 * its content has changed.
 */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allocatorSettings } from '@r-db/node/dev/supervised-node.ts';
import { parse } from 'yaml';
import { hashOf } from '../cluster/cache.ts';
import type { Image } from '../cluster/images.ts';
import type { Layout } from '../cluster/layout.ts';
import { layerOf, writeArchive } from './archive.ts';
import { baseLayer } from './base.ts';
import { bundle } from './bundle.ts';
import { writeSbom } from './sbom.ts';

/** The Dockerfile sets the same values, and a test compares them. */
export const productConfiguration = {
  entrypoint: ['node', '/app/rdb.mjs'],
  user: '65532:65532',
  folder: '/app',
  environment: {
    PATH: '/usr/local/bin:/usr/bin:/bin:/app',
    NODE_ENV: 'production',
    ...allocatorSettings,
  },
} as const;

/** Returns the name of the image that the chart installs by default, with its tag. */
export function productName(checkout: string): string {
  const text = readFileSync(join(checkout, 'package.json'), 'utf8');
  const values = readFileSync(join(checkout, 'charts', 'rdb', 'values.yaml'), 'utf8');
  const { image } = parse(values) as { image: { repository: string } };
  return `${image.repository}:${(JSON.parse(text) as { version: string }).version}`;
}

export interface ProductImage extends Image {
  /** False if the image existed already. */
  readonly built: boolean;
  /** The list of everything in the image (SBOM), as a CycloneDX file. */
  readonly sbom: string;
}

/**
 * Bundles the programs and writes the archive into the cache, unless the cache contains the same
 * one.
 */
export async function productImage(layout: Layout): Promise<ProductImage> {
  const base = await baseLayer(layout);
  const name = productName(layout.checkout);
  const folder = join(layout.cache, 'images');
  mkdirSync(folder, { recursive: true });
  const root = mkdtempSync(join(tmpdir(), 'rdb-image-'));
  try {
    const app = join(root, 'app');
    mkdirSync(app);
    const { packages } = await bundle(layout.checkout, app);
    const id = hashOf(base.key, name, JSON.stringify(productConfiguration), ...contentsOf(app));
    const archive = join(folder, `r-db-${id}.tar`);
    const image = { name, archive, id, sbom: sbomOf(archive) };
    if (existsSync(archive) && existsSync(image.sbom)) return { ...image, built: false };
    const layer = await layerOf(root, join(folder, `r-db-${id}.layer.tar`));
    await writeArchive(archive, { ...productConfiguration, name, layers: [base.layer, layer] });
    const { checkout } = layout;
    await writeSbom(image.sbom, { checkout, image: name, packages, files: base.files });
    removeOthers(folder, [archive, image.sbom]);
    return { ...image, built: true };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

/** Copies the archive and its SBOM from the cache. */
export async function exportProductImage(layout: Layout, file: string): Promise<ProductImage> {
  const image = await productImage(layout);
  const sbom = sbomOf(file);
  copyFileSync(image.archive, file);
  copyFileSync(image.sbom, sbom);
  return { ...image, archive: file, sbom };
}

const sbomOf = (archive: string): string => `${archive.replace(/\.tar$/, '')}.cdx.json`;

/** Returns names and bytes of all files below a folder, sorted by name. */
function contentsOf(folder: string): readonly (string | Uint8Array)[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .sort()
    .filter((name) => statSync(join(folder, name)).isFile())
    .flatMap((name) => [name, readFileSync(join(folder, name))]);
}

/** Removes old archives. Each has 130 MB, and only the newest is useful. */
function removeOthers(folder: string, keep: readonly string[]): void {
  for (const name of readdirSync(folder)) {
    if (!keep.includes(join(folder, name))) {
      rmSync(join(folder, name), { recursive: true, force: true });
    }
  }
}
