/** SCRIPT: the scripts that this node knows for EVALSHA. */
import { compileError } from '../../scripts/shebang.ts';
import { container, type Subcommand, word } from './command.ts';

const load: Subcommand = {
  name: 'LOAD',
  arity: 3,
  usage: '<script>',
  help: ['Load a script into the scripts cache without executing it.'],
  run: ({ arguments: given, services, reply }) => {
    try {
      const { cache } = services.scripts;
      const { sha } = cache.load(given[2]?.toString('latin1') ?? '', true);
      reply.bulk(sha);
    } catch (error) {
      reply.error(compileError(error));
    }
  },
};

const exists: Subcommand = {
  name: 'EXISTS',
  arity: -3,
  usage: '<sha1> [<sha1> ...]',
  help: ['Return information about the existence of the scripts in the script cache.'],
  run: ({ arguments: given, services, reply }) => {
    reply.array(given.length - 2);
    for (const sha of given.slice(2)) {
      reply.integer(
        services.scripts.cache.findSource(sha.toString('latin1')) === undefined ? 0 : 1,
      );
    }
  },
};

const flush: Subcommand = {
  name: 'FLUSH',
  arity: -2,
  usage: '[ASYNC|SYNC]',
  help: ['Flush the Lua scripts cache of this node.'],
  run: ({ arguments: given, services, reply }) => {
    const mode = word(given[2]);
    if (given.length > 3 || (given.length === 3 && mode !== 'SYNC' && mode !== 'ASYNC')) {
      reply.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
      return;
    }
    services.scripts.cache.flush();
    reply.ok();
  },
};

/** A script ends by itself after some milliseconds, before another command could arrive. */
const kill: Subcommand = {
  name: 'KILL',
  arity: 2,
  usage: '',
  help: ['Always replies NOTBUSY, because scripts end by themselves at their limit of time.'],
  run: ({ reply }) => reply.error('NOTBUSY No scripts in execution right now.'),
};

const show: Subcommand = {
  name: 'SHOW',
  arity: 3,
  usage: '<sha1>',
  help: ['Show the source of a script in the scripts cache.'],
  run: ({ arguments: given, services, reply }) => {
    const source = services.scripts.cache.findSource(given[2]?.toString('latin1') ?? '');
    if (source === undefined) reply.error('NOSCRIPT No matching script. Please use EVAL.');
    else reply.bulk(Buffer.from(source, 'latin1'));
  },
};

export const script = container('SCRIPT', [load, exists, flush, kill, show]);
