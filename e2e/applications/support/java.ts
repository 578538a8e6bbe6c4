/** Installs Java libraries from Maven Central, and compiles the programs that use them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { installOnce, requireTool } from './install.ts';
import { installMs } from './limits.ts';
import { runProgram } from './program.ts';

/**
 * Compiles the programs in a folder with the libraries of its `pom.xml`. Returns the start of a
 * command, which the name of a class completes.
 */
export async function compileJava(
  name: string,
  { folder, programs }: { readonly folder: string; readonly programs: readonly string[] },
): Promise<readonly string[]> {
  const howToInstall = 'install JDK 25 and Maven 3.10, or later versions';
  const maven = requireTool('mvn', howToInstall);
  const compiler = requireTool('javac', howToInstall);
  const sources = programs.map((program) => join(folder, `${program}.java`));
  const pom = join(folder, 'pom.xml');
  const installed = await installOnce({
    name,
    inputs: [pom, ...sources].map((file) => readFileSync(file)),
    install: async (target) => {
      const options = ['--quiet', '--batch-mode', '--file', pom, `-DoutputDirectory=${target}/lib`];
      const goals = ['enforcer:enforce', 'dependency:copy-dependencies'];
      await runProgram([maven, ...options, ...goals], { deadlineMs: installMs });
      const paths = ['-cp', `${target}/lib/*`, '-d', join(target, 'classes')];
      await runProgram([compiler, '--release', '25', ...paths, ...sources], {
        deadlineMs: installMs,
      });
    },
  });
  const path = `${installed}/classes:${installed}/lib/*`;
  // Short programs start earlier without the second compiler.
  return [requireTool('java', howToInstall), '-XX:TieredStopAtLevel=1', '-cp', path];
}
