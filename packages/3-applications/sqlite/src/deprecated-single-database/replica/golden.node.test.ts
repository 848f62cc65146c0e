import { encode, toHex } from '@flotilla/bytes/internal';
import { DEFAULT_NAME_RULES } from '@flotilla/sqlite-engine/internal';
import { expect, test } from 'vitest';
import { openReplica } from '../../../test/replicas.js';
import { SeededRandom } from '../connection/seeded-random.js';
import { COPY_REPORT } from '../healing/copy-report.js';
import { LEGACY_STATEMENT } from '../legacy/first-format.js';
import { REHEARSAL } from '../runtimes/rehearsals.js';
import { SQLITE_RUNTIME } from '../runtimes/sqlite-runtime.js';
import { type Change, decodeEntry, encodeEntry, PARAMETERS } from './entry.js';

const BINDINGS = { named: new Map([['n', null]]), values: [1.5, 2n, 't', Uint8Array.of(9)] };

function hexOf(change: Change, more = { deviation: 6, patienceMs: 7 }): string {
  const entry = { origin: 'o', base: 3, member: 2, change, ...more };
  expect(decodeEntry(encodeEntry(entry))).toEqual(entry);
  return toHex(encodeEntry(entry));
}

test('an entry of release 0.6 keeps its bytes', () => {
  const write = encode(LEGACY_STATEMENT, { sql: 'S', ...BINDINGS });
  const commands = [[{ write, nowMs: 5, randoms: [Uint8Array.of(8)], outcome: '1 1' }]];
  expect(hexOf({ kind: 'legacy', commands }, { deviation: 0, patienceMs: 0 })).toMatchInlineSnapshot(
    `"01016f030201011601530101016e00040103312e350201320301740401090501010803312031"`,
  );
});

test('entries keep their bytes', () => {
  const parameters = encode(PARAMETERS, { ...BINDINGS, ...DEFAULT_NAME_RULES });
  const circumstances = { nowMs: 5, seed: Uint8Array.of(8) };
  const command = { ...circumstances, statements: ['S'], writes: [{ statement: 0, parameters, digest: 4 }] };
  expect([
    hexOf({ kind: 'commands', commands: [command] }),
    hexOf({ kind: 'migration', ...circumstances, number: 1, script: Uint8Array.of(9), digest: 4 }),
    hexOf({ kind: 'upgrade' }),
  ]).toMatchInlineSnapshot(`
    [
      "02016f03060000000207000105010801015301001601000101016e00040103312e3502013203017404010904000000",
      "02016f030600000002070105010801010904000000",
      "02016f0306000000020702",
    ]
  `);
});

test('an entry with texts, and the requests between members, keep their bytes', () => {
  const writes = [{ statement: 0, parameters: Uint8Array.of(9), digest: 4, texts: [{ place: 1, text: '0.3' }] }];
  const difference = { version: 5, deviation: 6, kind: 'runtime' } as const;
  const report = {
    version: 4,
    deviation: 0,
    isRunning: false,
    isDamaged: true,
    isLost: false,
    difference,
    choices: [5],
    upheld: [3],
    folder: 'f',
    runtime: 'r',
  };
  const objection = { commands: [2], problem: 'p', isUnknownSql: true };
  expect([
    hexOf({ kind: 'commands', commands: [{ nowMs: 5, seed: Uint8Array.of(8), statements: ['S'], writes }] }),
    toHex(encode(COPY_REPORT.answer, report)),
    toHex(encode(REHEARSAL.answer, { isLate: false, objection })),
    toHex(encode(SQLITE_RUNTIME, { name: 'n', floatText: '0.3', functions: ['f'] })),
  ]).toMatchInlineSnapshot(`
    [
      "02016f030600000002070301050108010153010001090400000001010103302e3300",
      "0400000000000100010506000000010105010301660172",
      "00010102017001",
      "016e03302e33010166",
    ]
  `);
});

test('digests and random bytes stay the same, since replicas of all releases must agree on them', async () => {
  const { propose } = await openReplica('CREATE TABLE t (a, b, c, d, e)');
  const { data } = propose((db) =>
    db.exec("INSERT INTO t VALUES (NULL, 1, 1.5, 'é', x'09'); UPDATE t SET a = 2; DELETE FROM t"),
  );
  const { change } = decodeEntry(data);
  const digests = change.kind === 'commands' && change.commands[0]?.writes.map(({ digest }) => digest);
  expect([digests, toHex(new SeededRandom(new Uint8Array(16)).bytes(4))]).toMatchInlineSnapshot(`
    [
      [
        1790218096,
        766755465,
        3258275869,
      ],
      "66e94bd4",
    ]
  `);
});
