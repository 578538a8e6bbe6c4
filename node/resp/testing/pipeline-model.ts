/**
 * Random pipelines, and the replies that they can get under faults. Each write appends a value of its own to a list. So
 * the lists show in the end which writes have happened.
 */
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';

/** Returns a number from 0 to `below` - 1. */
export type Random = (below: number) => number;

export interface ModelCommand {
  readonly text: string;
  /** Checks a reply that is no error. Undefined: the command has no reply. */
  readonly accepts?: (reply: unknown) => boolean;
  /** The values that it appends: all or none. */
  readonly values?: readonly string[];
}

/** With three shards, each tag has its own. */
export const tags = ['{a}', '{b}', '{c}'];
export const longValue = 'v'.repeat(70_000);
const refusal = /^(OOM|TRYAGAIN|CLUSTERDOWN|EXECABORT) /;

const withReply = (text: string, wanted: unknown): ModelCommand => ({
  text,
  accepts: (reply) => isDeepStrictEqual(reply, wanted),
});

export class PipelineModel {
  readonly #random: Random;
  readonly #writes: { command: ModelCommand; reply: unknown; trace: string }[] = [];
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  nextPipeline(): ModelCommand[] {
    const steps = Array.from({ length: 1 + this.#random(8) }, () => this.#nextStep());
    return [...steps.flat(), withReply('QUIT', 'OK')];
  }

  #nextStep(): ModelCommand[] {
    const tag = tags[this.#random(tags.length)] ?? '';
    const name = `n${this.#count++}`;
    const silent = { text: `RPUSH ${tag} ${name}`, values: [name] };
    const push = { ...silent, accepts: Number.isInteger };
    const steps = [
      ...[[push], [push], [push], this.#transaction(tag, name), this.#transaction(tag, name)],
      [{ ...push, text: `EVAL return(redis.call([[RPUSH]],KEYS[1],ARGV[1])) 1 ${tag} ${name}` }],
      [{ text: 'CLIENT REPLY SKIP' }, silent],
      [{ text: 'CLIENT REPLY OFF' }, silent, withReply('CLIENT REPLY ON', 'OK')],
      [withReply(`ECHO ${name}`, name)],
      [withReply(`CLIENT SETNAME ${name}`, 'OK'), withReply('CLIENT GETNAME', name)],
      [withReply(`GET ${tag}long`, longValue)],
      [withReply(`MGET${` ${tag}long`.repeat(5)}`, Array(5).fill(longValue))],
      [withReply(`BLPOP ${tag}empty 0.001`, null)],
    ];
    return steps[this.#random(steps.length)] ?? [];
  }

  #transaction(tag: string, name: string): ModelCommand[] {
    const values = [`${name}a`, `${name}b`];
    const queued = values.map((value) => `RPUSH ${tag} ${value}`);
    if (this.#random(3) === 0) queued.push(...Array(5).fill(`GET ${tag}long`));
    const accepts = (reply: unknown) => Array.isArray(reply) && reply.length === queued.length;
    return [
      withReply('MULTI', 'OK'),
      ...queued.map((text) => withReply(text, 'QUEUED')),
      { text: 'EXEC', values, accepts },
    ];
  }

  /** `isCutOff`: the connection has ended with an unknown outcome, so the last replies are missing. */
  checkReplies(commands: readonly ModelCommand[], replies: unknown[], isCutOff: boolean): void {
    const shown = replies.map((reply) => String(reply).slice(0, 18));
    const trace = `${commands.map(({ text }) => text).join(', ')} => ${shown.join(', ')}`;
    let next = 0;
    for (const command of commands) {
      let reply = command.accepts === undefined ? undefined : replies[next++];
      if (isUnknown(reply)) reply = undefined;
      if (reply instanceof Error) expect(reply.message, trace).to.match(refusal);
      else if (reply !== undefined) expect(command.accepts?.(reply), trace).to.equal(true);
      if (command.values !== undefined) this.#writes.push({ command, reply, trace });
    }
    if (!isCutOff) expect(replies.length, trace).to.equal(next);
  }

  /** Compares the replies of all writes with the final lists. */
  checkLists(lists: readonly (readonly string[])[]): void {
    for (const { command, reply, trace } of this.#writes) {
      const { values = [] } = command;
      const places = lists.flatMap((list) =>
        list.flatMap((value, index) => (values.includes(value) ? [index + 1] : [])),
      );
      const first = reply === undefined ? places[0] : [reply].flat()[0];
      const wanted = typeof first === 'number' ? values.map((_, index) => first + index) : [];
      expect(places, `${values} in ${trace}`).to.deep.equal(wanted);
    }
  }
}

export const isUnknown = (reply: unknown): boolean =>
  reply instanceof Error && reply.message.startsWith('UNKNOWN ');
