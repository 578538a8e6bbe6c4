import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { DatabaseMap } from './database-map.ts';
import { ExpiringKeys } from './expiring-keys.ts';
import { ImportReport, wrongDatabase } from './import-report.ts';
import { StreamWriter, type StreamWriterOptions } from './stream-writer.ts';
import { fakeCluster } from './testing/fake-cluster.ts';

/** The string "copied" as a reply of DUMP: type, length, text, and a footer. */
const dumped = Buffer.from(`\0\x06copied\x0b\0${'\0'.repeat(8)}`, 'latin1');

describe('commands of a live source', () => {
  /**
   * Applies commands, each with its position, and returns the writes that the cluster gets. Up to the
   * position `lateUntil`, keys are about to expire there.
   */
  async function apply(
    lateUntil: number,
    commands: readonly (readonly [number, string])[],
    options: Partial<StreamWriterOptions> = {},
  ): Promise<readonly string[]> {
    const sent: string[] = [];
    let isLate = false;
    const stream = new StreamWriter({
      cluster: fakeCluster((words, onReply) => {
        if (words[0] === 'PTTL') return onReply(isLate ? 5 : 3_600_000);
        sent.push(
          words
            .map(String)
            .join(' ')
            .replace(/\d{13}/, 'TIME'),
        );
        onReply('OK');
      }),
      source: {
        callWords: async (words): Promise<Reply> => {
          if (words[0] === 'COMMAND') return [Buffer.from(String(words[3]))];
          return words[0] === 'EXEC' ? ['OK', dumped, 60_000, 'master_repl_offset:500'] : 'QUEUED';
        },
      },
      report: new ImportReport(),
      databaseMap: new DatabaseMap(),
      ...{ expiring: new ExpiringKeys(), replaces: false, valueBytesMax: 1024, ...options },
    });
    for (const [offset, command] of commands) {
      isLate = offset <= lateUntil;
      await stream.apply([{ offset, words: command.split(' ').map((word) => Buffer.from(word)) }]);
    }
    return sent;
  }

  it('must not be scripts, which can write undeclared keys', async () => {
    for (const name of ['eval', 'EVALSHA']) {
      const failure = await apply(0, [[100, `${name} script 1 a`]]).catch(String);
      expect(failure).to.contain('lua-replicate-commands');
    }
  });

  it('report a key of an unknown type as missing', async () => {
    const report = new ImportReport();
    const replies = ['OK', Buffer.from(dumped).fill(99, 0, 1), -1, 'master_repl_offset:500'];
    const source: StreamWriterOptions['source'] = {
      callWords: async ([name]) => (name === 'COMMAND' ? [Buffer.from('a')] : replies),
    };
    await apply(0, [[100, 'ARSET a 0 b']], { report, source });
    expect(report.problems[0]?.reason).to.contain('the type 99');
  });

  it('report no missing library of functions for its deletion', async () => {
    const source: StreamWriterOptions['source'] = {
      callWords: () => Promise.reject(new ReplyError('ERR The command has no key arguments')),
    };
    for (const [command, problems] of [
      ['FUNCTION LOAD code', 1],
      ['FUNCTION RESTORE payload', 1],
      ['function delete name', 0],
      ['FUNCTION FLUSH', 0],
    ] as const) {
      const report = new ImportReport();
      await apply(0, [[100, command]], { report, source });
      expect(report.problems, command).to.have.length(problems);
    }
  });

  it('report an unknown outcome as such', async () => {
    const cluster = fakeCluster((_, onReply) => onReply(new ReplyError('UNKNOWN no leader')));
    const failure = await apply(0, [[100, 'SET a 1']], { cluster }).catch(({ reason }) => reason);
    expect(failure).to.equal('OUTCOME_UNKNOWN');
  });

  const commands = [
    [100, 'HINCRBY session visits 1'],
    [200, 'PEXPIREAT session 1800000000000'],
    [300, 'HINCRBY session visits 1'],
    [600, 'HINCRBY session visits 1'],
    [700, 'PEXPIREAT session 1800000000000'],
  ] as const;
  const [first = '', extension = ''] = ['HINCRBY session visits 1', 'PEXPIREAT session TIME'];
  const copy = ['DEL session', 'SET session copied PXAT TIME'];

  it('extend the life of keys', async () => {
    const sent = await apply(0, commands);
    expect(sent).to.deep.equal([first, extension, first, first, extension]);
  });

  it('remove entries of a stream without a new copy of it', async () => {
    for (const command of ['XDELEX jobs ACKED IDS 1 1-0', 'XACKDEL jobs g IDS 1 1-0']) {
      expect(await apply(0, [[100, command]])).to.deep.equal([command]);
    }
  });

  it('lead to a new copy of a stream if they have an option that the cluster lacks', async () => {
    for (const command of [
      'xadd q acked maxlen = 1 5-0 a b',
      'XADD q NOMKSTREAM MINID ~ 3-0 LIMIT 9 KEEPREF 5-0 a b',
      'XADD q IDMP p 1 5-0 a b',
      'XADD q IDMPAUTO p 5-0 a b',
      'XTRIM q MAXLEN 0 DELREF',
    ]) {
      expect(await apply(0, [[100, command]]), command).to.include('DEL q');
    }
    for (const command of ['XADD q MAXLEN = 1 5-0 acked 1', 'XTRIM q MAXLEN 0']) {
      expect(await apply(0, [[100, command]])).to.deep.equal([command]);
    }
  });

  it('lead to a new copy if the key can have expired in the cluster before', async () => {
    const expiring = new ExpiringKeys();
    expiring.all.add(Buffer.from('session'));
    const sent = await apply(500, commands, { expiring });
    expect(sent).to.deep.equal([first, ...copy, first, extension]);
  });

  it('lead to a new copy if a field can have expired', async () => {
    const expiring = new ExpiringKeys();
    expiring.notePart({
      ...{ database: 0, key: Buffer.from('session'), expireAtMs: undefined },
      ...{ type: 'hash', elements: ['visits', '1'].map((text) => Buffer.from(text)) },
      fieldExpiries: new Map([[0, 1]]),
    });
    expect(await apply(0, [[100, first]], { expiring })).to.deep.equal(copy);
  });

  it('lead to only one copy of a key that they replace', async () => {
    expect(await apply(0, commands, { replaces: true })).to.deep.equal([...copy, first, extension]);
  });

  it('are not repeated on a newer copy that the import has forgotten', async () => {
    const sent = await apply(
      0,
      [
        [100, 'COPY other session'],
        [300, first],
        [600, first],
      ],
      { keysMax: 0 },
    );
    expect(sent).to.deep.equal([...copy, ...copy, first]);
  });

  it('lead to no copy of keys that they only read', async () => {
    const replies = ['OK', dumped, 60_000, 'master_repl_offset:500'];
    const keys = ['large', 'session'].map((key) => Buffer.from(key));
    const source: StreamWriterOptions['source'] = {
      callWords: async ([name]) => (name === 'COMMAND' ? keys : replies),
    };
    for (const command of [
      ...['ZINTERSTORE', 'zunionstore', 'ZDIFFSTORE'].map((name) => `${name} session 1 large`),
      ...['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE', 'PFMERGE'].map(
        (name) => `${name} session large`,
      ),
      'ZRANGESTORE session large 0 9',
      'GEOSEARCHSTORE session large FROMMEMBER a BYRADIUS 1 m',
      'GEORADIUS large 0 0 1 m STORE session',
      'GEORADIUSBYMEMBER large a 1 m STOREDIST session',
      'BITOP NOT session large',
      'SORT large STORE session',
    ]) {
      expect(await apply(0, [[100, command]], { source }), command).to.deep.equal(copy);
    }
  });

  it('can store into a key with the name of an option', async () => {
    for (const options of [
      'STORE store DESC',
      'STORE by STORE store',
      'STORE store GET store ALPHA',
    ]) {
      const sent = await apply(0, [[100, `SORT list ${options}`]]);
      expect(sent, options).to.deep.equal(['DEL store', 'SET store copied PXAT TIME']);
    }
  });

  it('can be PFMERGE without a source, whose key Valkey does not find', async () => {
    const source: StreamWriterOptions['source'] = {
      callWords: async ([name]) => {
        if (name === 'COMMAND') throw new ReplyError('ERR Invalid arguments specified for command');
        return ['OK', dumped, 60_000, 'master_repl_offset:500'];
      },
    };
    expect(await apply(0, [[100, 'PFMERGE session']], { source })).to.deep.equal(copy);
  });

  it('do not lead to another copy of a long list for each of its partners', async () => {
    const moves = [200, 300, 400, 600].map((at) => [at, `RPOPLPUSH {q} {q}${at}`] as const);
    const sent = await apply(0, [[100, 'COPY other {q}'], ...moves]);
    const copied = sent.filter((one) => one.startsWith('DEL')).map((one) => one.slice(4));
    expect(copied).to.deep.equal(['{q}', '{q}', '{q}200', '{q}300', '{q}400']);
    expect(sent.at(-1)).to.equal('RPOPLPUSH {q} {q}600');
  });

  it('lead to a new copy in the database to which they take a key', async () => {
    const copyOf = (key: string) => [`DEL ${key}`, `SET ${key} copied PXAT TIME`];
    const next = [600, 'INCR next'] as const;
    expect(await apply(0, [[100, 'MOVE one 3'], next])).to.deep.equal([
      ...copyOf('one'),
      ...['SELECT 3', ...copyOf('one'), 'SELECT 0', 'INCR next'],
    ]);
    expect(await apply(0, [[100, 'COPY one db replace db 3'], next])).to.deep.equal([
      ...['SELECT 3', ...copyOf('db'), 'SELECT 0', 'INCR next'],
    ]);
  });

  it('lead to a new copy if they have more arguments than the cluster accepts', async () => {
    const sent = await apply(0, [[100, `SADD set${' member'.repeat(8_192)}`]]);
    expect(sent.map((command) => command.slice(0, 7))).to.deep.equal(['DEL set', 'SET set']);
  });

  it('trim a stream without the LIMIT that only replicas accept', async () => {
    const sent = await apply(0, [
      [100, 'XADD q MAXLEN = 1 LIMIT 9 5-0 LIMIT 1'],
      [200, 'XTRIM q limit 9 MINID = 3-0'],
    ]);
    expect(sent).to.deep.equal(['XADD q MAXLEN = 1 5-0 LIMIT 1', 'XTRIM q MINID = 3-0']);
  });

  it('fail with a reason if the source answers without a list', async () => {
    for (const command of ['SUNIONSTORE a b', 'MOVE one 3']) {
      const applying = apply(0, [[100, command]], { source: { callWords: async () => 'OK' } });
      expect(await applying.catch(String)).to.contain('without a list');
    }
  });

  it('ask the source for only one long key at a time', async () => {
    for (const [reason, expected] of [
      ['too long', 1],
      [wrongDatabase, 2],
      ['the module a owns their type', 2],
    ] as const) {
      const report = new ImportReport();
      for (const name of ['0:a', '0:b']) report.addMissingKey(name, reason);
      let [waiting, peak] = [0, 0];
      const callWords: StreamWriterOptions['source']['callWords'] = async ([name]) => {
        if (name !== 'EXEC') return 'QUEUED';
        peak = Math.max(peak, ++waiting);
        await Promise.resolve();
        waiting--;
        return ['OK', dumped, -1, 'master_repl_offset:500'];
      };
      await apply(0, [[100, 'MSET a 1 b 2']], { report, source: { callWords } });
      expect([peak, report.missing.size], reason).to.deep.equal([expected, 0]);
    }
  });

  it('do not lead to a copy at each change of a missing key', async () => {
    const report = new ImportReport();
    for (const name of ['0:session', '0:other']) report.addMissingKey(name, 'too long');
    expect(
      await apply(
        0,
        [
          [100, first],
          [600, 'INCR other'],
        ],
        { report },
      ),
    ).to.deep.equal(copy);
    expect([...report.missing.keys()]).to.deep.equal(['0:other']);
  });
});
