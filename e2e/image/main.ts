/** `npm run image`: makes the archive of the image and prints its path. */
import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ClusterError } from '../cluster/errors.ts';
import { layoutFrom } from '../cluster/layout.ts';
import { bundle } from './bundle.ts';
import { exportProductImage, type ProductImage, productImage } from './product.ts';

const usage = `Usage: npm run image [-- OPTIONS]
Makes the image of operator and node as an archive for "docker load", "ctr images import" and the like,
for this machine's architecture, and prints where it is.
  --output FILE      there, instead of in the cache; the list of its contents (SBOM) is put beside it
  --bundles FOLDER   no archive: only what the Dockerfile copies (build/image); replaces earlier bundles
`;

try {
  const { values } = parseArgs({
    options: {
      output: { type: 'string' },
      bundles: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help === true) {
    process.stdout.write(usage);
  } else {
    const checkout = resolve(import.meta.dirname, '..', '..');
    const layout = layoutFrom(process.env, checkout);
    const directory = process.env['INIT_CWD'] ?? process.cwd(); // The folder where npm was called.
    if (values.bundles !== undefined) {
      await writeBundles(checkout, resolve(directory, values.bundles));
    } else if (values.output !== undefined) {
      printImage(await exportProductImage(layout, resolve(directory, values.output)));
    } else printImage(await productImage(layout));
  }
} catch (error) {
  const expected =
    error instanceof ClusterError ||
    (error as { code?: string }).code?.startsWith('ERR_PARSE_ARGS');
  process.stderr.write(
    expected === true ? `${(error as Error).message}\n` : `${(error as Error).stack}\n`,
  );
  process.exitCode = 1;
}

async function writeBundles(checkout: string, folder: string): Promise<void> {
  const present = existsSync(folder) ? readdirSync(folder) : [];
  if (present.length > 0 && !present.includes('rdb.mjs')) {
    throw new ClusterError(`${folder} has other files than bundles: name an empty or new folder`);
  }
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const { files } = await bundle(checkout, folder);
  process.stdout.write(`${folder}: ${files.join(' ')}\n`);
}

function printImage(image: ProductImage): void {
  const megabytes = Math.round(statSync(image.archive).size / 1e6);
  const state = image.built ? 'built' : 'unchanged';
  process.stdout.write(
    `${image.name} (${state}, ${megabytes} MB): ${image.archive}\nSBOM: ${image.sbom}\n`,
  );
}
