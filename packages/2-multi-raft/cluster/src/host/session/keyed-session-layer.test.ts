import { encode, toHex, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { encodeSessionEnvelope } from '@flotilla/wire/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeSplitCommand } from '../split/split-command.js';
import type { Command, StateMachine } from '../state-machine.js';
import { TICK_MS } from './key-records.js';
import { KEYED } from './keyed-command.js';
import { joined } from './session-checkpoint.js';
import { SessionLayer } from './session-layer.js';
import { decodeSessionResult } from './session-result.js';
import { KeyedSessionLayer, withoutSessions } from './keyed-session-layer.js';
import { afterRecords } from './stored-records.js';

const MIB = 1_048_576;
const keyed = (key: string, text = 'add', vshard = 1) =>
  encode(KEYED, { vshard, scope: '', key, command: utf8Encode(text) });
const FORK = encodeSplitCommand({ kind: 'fork', split: { child: 9, vshards: [2] } });
const pinned = (text: string) => ({ read: () => afterRecords(undefined, [utf8Encode(text)]), release() {} });

/** Answers with the number of its commands, or with as many bytes as a command says. */
class Group {
  count = 0;
  repairedAtMs: number | undefined;
  readonly machine: KeyedSessionLayer;
  #index = 0;
  #nowMs = 0;

  constructor({ isAsynchronous = false } = {}) {
    const applyOne = ({ data }: Command) => {
      this.count++;
      return Number(utf8Decode(data)) > 0 ? new Uint8Array(Number(utf8Decode(data))) : utf8Encode(`${this.count}`);
    };
    const inner: StateMachine = {
      apply: (commands) => (isAsynchronous ? Promise.resolve(commands.map(applyOne)) : commands.map(applyOne)),
      snapshot: () => pinned(`${this.count}`),
      fork: () => pinned('0'),
      repaired: (wallClockMs) => void (this.repairedAtMs = wallClockMs),
      restore: async (chunks) => void (this.count = Number(utf8Decode(await joined(chunks)))),
    };
    this.machine = new KeyedSessionLayer(inner);
  }

  /** Resolves to each result as text, or to the code of its error. */
  async apply(...entries: Uint8Array[]): Promise<string[]> {
    const results = await this.machine.apply(entries.map((data) => ({ index: ++this.#index, term: 1, data })));
    return results.map((result) => {
      try {
        return utf8Decode(decodeSessionResult(result).subarray(0, 9));
      } catch (error) {
        return (error as { code: string }).code;
      }
    });
  }

  /** Leads for some time. */
  async lead(ms: number, term = 1): Promise<void> {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; this.#nowMs += 1_000) {
      const entry = this.machine.upkeep(this.#nowMs, term);
      if (entry !== undefined) await this.apply(entry, entry);
    }
  }

  get snapshot(): Promise<Uint8Array> {
    return joined(this.machine.snapshot().read());
  }
}

async function restoredFrom(chunks: AsyncIterable<Uint8Array>): Promise<Group> {
  const group = new Group();
  await group.machine.restore(chunks);
  return group;
}

test('a repeat gets the first result, also in the same batch, and another command with the key is refused', async () => {
  const group = new Group();
  expect(await group.apply(keyed('a'), keyed('b'), keyed('a'), keyed('a', 'other'))).toEqual([
    '1',
    '2',
    '1',
    'InvalidArgument',
  ]);
  expect([await group.apply(keyed('b')), group.count]).toEqual([['2'], 2]);
});

test('a key lasts ten minutes of leadership and little more, and short leaderships do not count', async () => {
  const group = new Group();
  await group.apply(keyed('first'));
  await group.lead(TICK_MS - 1_000);
  await group.apply(keyed('a'));
  await group.lead(600_000);
  for (let term = 2; term < 20; term++) await group.lead(TICK_MS - 1_000, term);
  expect(await group.apply(keyed('a'))).toEqual(['2']);
  await group.lead(100_000);
  expect(await group.apply(keyed('a'))).toEqual(['3']);
});

test('a split gives the child the keys of its vShards, and the parent refuses them', async () => {
  const parent = new Group();
  const results = await parent.apply(
    keyed('stays'),
    keyed('leaves', 'add', 2),
    FORK,
    keyed('leaves', 'add', 2),
    keyed('stays'),
  );
  expect(results).toEqual(['1', '2', '', 'WrongOwner', '1']);
  const child = await restoredFrom(parent.machine.heldFork!.pin().read());
  expect([await child.apply(keyed('leaves', 'add', 2)), child.count]).toEqual([['2'], 0]);
});

test('keys outlast a snapshot, a repair and the move to a new cluster, which ends the splits', async () => {
  const group = new Group();
  await group.apply(keyed('a'), FORK);
  const copies = [
    await restoredFrom(group.machine.snapshot().read()),
    await restoredFrom(withoutSessions(group.machine.snapshot().read())),
  ];
  group.machine.repaired(7);
  expect(group.repairedAtMs).toBe(7);
  for (const each of [group, ...copies]) expect([await each.apply(keyed('a')), each.count]).toEqual([['1'], 1]);
  expect(copies.map(({ machine }) => machine.splits.isEmpty)).toEqual([false, true]);
});

test('a reader without keys refuses a snapshot that has some, and reads it again once they are gone', async () => {
  const group = new Group();
  const restore = () => new SessionLayer(new Group().machine.inner).restore(group.machine.snapshot().read());
  await group.apply(keyed('a'));
  await expect(restore()).rejects.toMatchObject({ code: 'IncompatibleVersion' });
  await group.lead(700_000);
  await restore();
});

test('the bytes of a keyed command and of its record stay as they are', async () => {
  const group = new Group();
  await group.apply(keyed('a'));
  expect([toHex(keyed('a')), toHex(await group.snapshot)]).toMatchInlineSnapshot(`
    [
      "8501000161616464",
      "666c73050f0000000001010001616e0a4e8b1601020031666c730101000000000000000000000031",
    ]
  `);
});

test('full records refuse new keys and evict none, and a large result is not kept', async () => {
  const group = new Group();
  await group.apply(keyed('small'), keyed('large', `${MIB}`));
  expect(await group.apply(keyed('large', `${MIB}`))).toEqual(['SessionExpired']);
  const fill = (at: number) => group.apply(keyed(`${at}`, `${MIB - 1}`));
  let filled = 0;
  while (group.machine.refusal(keyed('new')) === undefined) await fill(filled++);
  expect([filled, group.machine.refusal(keyed('new'))?.code]).toEqual([32, 'Overloaded']);
  // These were proposed before the records were full.
  while (filled < 66) await fill(filled++);
  expect([await fill(65), group.count]).toEqual([['SessionExpired'], 68]);
  expect([group.machine.refusal(keyed('small')), await group.apply(keyed('small'))]).toEqual([undefined, ['1']]);
});

test('results and state depend neither on the batches nor on whether the machine is asynchronous', async () => {
  const entry = fc.oneof(
    {
      weight: 8,
      arbitrary: fc
        .tuple(fc.nat(5), fc.constantFrom('add', 'other'), fc.nat(2))
        .map(([key, ...rest]) => keyed(`${key}`, ...rest)),
    },
    { weight: 2, arbitrary: fc.constant(encodeSessionEnvelope({ kind: 'bare', command: utf8Encode('add') })) },
    { weight: 2, arbitrary: fc.nat(2).map((tick) => Uint8Array.of(134, tick)) },
    fc.constant(FORK),
  );
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 80, size: 'max' }), fc.boolean(), async (entries, isAsynchronous) => {
      const [single, batched] = [new Group(), new Group({ isAsynchronous })];
      const expected: string[] = [];
      for (const each of entries) expected.push(...(await single.apply(each)));
      expect([await batched.apply(...entries), await batched.snapshot]).toEqual([expected, await single.snapshot]);
    }),
  );
});

test.each([
  ['a key', keyed('a')],
  ['no session', encodeSessionEnvelope({ kind: 'bare', command: utf8Encode('add') })],
  [
    'a session',
    encodeSessionEnvelope({
      kind: 'command',
      clientId: new Uint8Array(16),
      sequence: 1,
      acknowledged: 0,
      vshard: 1,
      command: utf8Encode('add'),
    }),
  ],
])('refusal cannot change a command with %s', (_, entry) => {
  const seen: string[] = [];
  const refusal = (command: Uint8Array): undefined => void (seen.push(utf8Decode(command)), command.fill(0));
  const machine = new KeyedSessionLayer({ ...new Group().machine.inner, refusal });
  machine.refusal(entry);
  machine.refusal(entry);
  expect(seen).toEqual(['add', 'add']);
});
