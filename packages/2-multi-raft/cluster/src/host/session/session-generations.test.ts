import { ByteReader, toHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { ANY_VSHARD, CallerSession, encodeSessionEnvelope } from '@flotilla/wire/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeSplitCommand } from '../split/split-command.js';
import type { Command, PinnedSnapshot, StateMachine } from '../state-machine.js';
import { ENDED_SESSIONS_MAX, encodeNextGeneration, SessionGenerations } from './session-generations.js';
import { decodeSessionResult } from './session-result.js';
import { KeyedSessionLayer } from './keyed-session-layer.js';
import type { SessionLimits } from './session-table.js';

interface Synchronous extends StateMachine {
  apply(commands: readonly Command[]): Uint8Array[];
}

const NO_STATE: PinnedSnapshot = { async *read() {}, release: () => undefined };

/** A group with room for two sessions. All groups of a test write the commands that they apply into one list. */
class Group {
  readonly machine: KeyedSessionLayer<Synchronous>;
  readonly applied: string[];
  #index = 0;

  constructor(applied: string[] = [], limits: Partial<SessionLimits> = {}) {
    const inner: Synchronous = {
      apply: (commands) => commands.map(({ data }) => Uint8Array.of(applied.push(data.join('.')))),
      snapshot: () => NO_STATE,
      fork: () => ({ ...NO_STATE, handOver: () => true }),
      restore: async (chunks) => {
        for await (const chunk of chunks) expect(chunk).toHaveLength(0);
      },
    };
    this.machine = new KeyedSessionLayer(inner, { sessionsMax: 2, ...limits });
    this.applied = applied;
  }

  /** For each entry: the place of its command among the applied ones, or the code of its refusal. */
  apply(...entries: Uint8Array[]): (number | string | undefined)[] {
    return this.machine.apply(entries.map((data) => ({ index: ++this.#index, term: 1, data }))).map((result) => {
      try {
        return decodeSessionResult(result)[0];
      } catch (error) {
        return isFlotillaError(error) ? error.code : undefined;
      }
    });
  }

  async from(state: PinnedSnapshot): Promise<this> {
    await this.machine.restore(state.read());
    return this;
  }
}

const idOf = (client: number): Uint8Array => new Uint8Array(16).fill(client);

function write(client: number, generation: number, sequence = 1, vshard = 7): Uint8Array {
  const opens = { generation, ttlMs: 1_000 };
  const command = Uint8Array.of(client, generation, sequence, vshard);
  return encodeSessionEnvelope({
    kind: 'command',
    clientId: idOf(client),
    sequence,
    acknowledged: 0,
    vshard,
    opens,
    command,
  });
}

function end(client: number): Uint8Array {
  return encodeSessionEnvelope({
    kind: 'expire',
    sessions: [{ clientId: idOf(client), vshard: ANY_VSHARD, sequence: 99 }],
  });
}

function begun(): Group {
  const group = new Group();
  group.apply(encodeNextGeneration(0, 5));
  return group;
}

const split = (vshard: number): Uint8Array =>
  encodeSplitCommand({ kind: 'fork', split: { child: 2, vshards: [vshard] } });

test('a command opens its session, which serves every vShard and answers a repeat', () => {
  const group = begun();
  expect(group.apply(write(1, 5), write(1, 5, 2, 8), write(1, 5))).toEqual([1, 2, 1]);
  expect(group.machine.sessions.size).toBe(1);
});

test('a command opens no session in a generation that is not open', () => {
  expect(new Group().apply(write(1, 0), write(1, 5))).toEqual(['SessionExpired', 'SessionExpired']);
  expect(begun().apply(write(1, 4), write(1, 6))).toEqual(['SessionExpired', 'SessionExpired']);
});

test('a duplicate is refused after its session has ended, and after that is forgotten', () => {
  const group = begun();
  expect(group.apply(write(1, 5), end(1), write(1, 5))).toEqual([1, undefined, 'SessionExpired']);
  group.apply(encodeNextGeneration(5, 6), encodeNextGeneration(5, 6));
  expect(group.apply(write(1, 5), write(2, 5))).toEqual(['SessionExpired', 2]);
  group.apply(encodeNextGeneration(6, 7));
  expect(group.machine.generations.hasEnded).toBe(false);
  expect(group.apply(write(1, 5), write(2, 5), write(2, 5, 2))).toEqual(['SessionExpired', 2, 3]);
});

test('a repair closes all generations', () => {
  const group = begun();
  group.apply(write(1, 5));
  group.machine.repaired(0);
  group.apply(encodeNextGeneration(5, 6), encodeNextGeneration(0, 900));
  expect(group.apply(write(1, 5), write(1, 6))).toEqual(['SessionExpired', 'SessionExpired']);
});

test.each(['bytes', 'memory'])('after a split by %s, both groups know the open and the ended sessions', async (way) => {
  const parent = begun();
  parent.apply(write(1, 5), write(1, 5, 2, 8), write(2, 5), end(2), split(7));
  const fork = parent.machine.heldFork!.pin();
  const child = new Group(parent.applied);
  if (way === 'bytes') await child.from(fork);
  else expect(fork.handOver?.(child.machine)).toBe(true);
  expect(parent.apply(write(1, 5), write(1, 5, 2, 8))).toEqual(['WrongOwner', 2]);
  expect(child.apply(write(1, 5), write(2, 5), write(3, 5))).toEqual([1, 'SessionExpired', 4]);
});

test('the memory of ended sessions is bounded without a leader', () => {
  const generations = new SessionGenerations([[5, []]]);
  for (let at = 0; at < 2 * ENDED_SESSIONS_MAX; at++) generations.ended(5, String(at));
  expect([...generations.open.keys()]).toEqual([6, 7]);
  expect(generations.hasEnded).toBe(false);
});

test('no order of duplicates, ends, evictions, generations and snapshots applies a command twice', async () => {
  const client = fc.integer({ min: 1, max: 6 });
  const step = fc.oneof(
    {
      weight: 4,
      arbitrary: fc.tuple(client, fc.integer({ min: 1, max: 2 })).map(([id, at]) => write(id, 5 + (id % 3), at)),
    },
    client.map(end),
    fc.integer({ min: 5, max: 8 }).map((from) => encodeNextGeneration(from, from + 1)),
    fc.constant('snapshot' as const),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), async (steps) => {
      const steady = begun();
      let restored = begun();
      for (const each of steps) {
        if (each === 'snapshot') restored = await new Group(restored.applied).from(restored.machine.snapshot());
        else expect(restored.apply(each)).toEqual(steady.apply(each));
      }
      expect(new Set(steady.applied).size).toBe(steady.applied.length);
    }),
  );
});

test('a snapshot with generations has the bytes of release 0.5', async () => {
  const group = begun();
  group.apply(write(1, 5), write(2, 5), end(2), split(7), encodeSplitCommand({ kind: 'release', child: 2 }));
  let hex = '';
  for await (const chunk of group.machine.snapshot().read()) hex += toHex(chunk);
  expect(hex).toMatchInlineSnapshot(
    `"666c73030600000000000000010000001d00000001010101010101010101010101010101ffff0305e80700010101020001140000000105010202020202020202020202020202020201040000000102010700000000"`,
  );
  const restored = await new Group().from(group.machine.snapshot());
  expect(restored.apply(write(1, 5), write(2, 5, 1, 8))).toEqual(['WrongOwner', 'SessionExpired']);
});

test.each(['its own', 'a shared'])('a late registration does not revive a session with %s id', async (kind) => {
  const runtime = new VirtualWorld({ seed: 1 }).createRuntime();
  const isShared = kind === 'a shared';
  const sessionWith = (stamp: number) =>
    new CallerSession(runtime, 7, 1_000, 0, isShared ? { clientId: idOf(1), stamp } : undefined);
  const first = new Group();
  let session = sessionWith(0);
  const [late, data] = [session.registration(), session.registration()];
  const [answer] = first.machine.apply([{ index: 0, term: 1, data }]);
  if (isShared) session = sessionWith(new ByteReader(decodeSessionResult(answer!)).varint());
  const command = session.command(session.begin(), 7, Uint8Array.of(1));
  const group = await new Group().from(first.machine.snapshot());
  expect(group.apply(command, command)).toEqual([1, 1]);
  const sessions = [{ clientId: session.clientId, vshard: 7, sequence: 1 }];
  group.apply(encodeSessionEnvelope({ kind: 'expire', sessions }), late);
  expect(group.apply(command)).toEqual(['SessionExpired']);
});

test('a session keeps its first stamp, and a snapshot with it has the bytes of release 0.6', async () => {
  const group = new Group();
  const register = (stamp: number) =>
    encodeSessionEnvelope({ kind: 'register', clientId: idOf(1), vshard: 7, ttlMs: 100, stamp });
  expect(group.apply(register(9), register(8))).toEqual([9, 9]);
  let hex = '';
  for await (const chunk of group.machine.snapshot().read()) hex += toHex(chunk);
  expect(hex).toBe(`666c730402000000000000000100000017000000${toHex(idOf(1))}07000964000000020000000000`);
});

test('no entries violate an invariant, even if their callers keep no rule', async () => {
  const small = fc.nat(3);
  const name = { clientId: fc.nat(2).map(idOf), vshard: fc.constantFrom(7, 8, ANY_VSHARD) };
  const stamp = fc.option(fc.nat(1), { nil: undefined, freq: 2 });
  const opens = fc.option(fc.record({ generation: fc.nat(7), ttlMs: small }), { nil: undefined, freq: 2 });
  const fields = { ...name, sequence: fc.nat(6), acknowledged: small, stamp, opens, command: fc.uint8Array() };
  const entry = fc.oneof(
    { weight: 8, arbitrary: fc.record({ kind: fc.constant('command'), ...fields }).map(encodeSessionEnvelope) },
    fc.record({ kind: fc.constant('register'), ...name, ttlMs: small, stamp }).map(encodeSessionEnvelope),
    fc.record({ ...name, sequence: small }).map((each) => encodeSessionEnvelope({ kind: 'expire', sessions: [each] })),
    fc.tuple(fc.nat(7), fc.nat(7)).map(([from, to]) => encodeNextGeneration(from, to)),
    fc.constant(split(8)),
  );
  const limits = fc.record({ resultsPerSessionMax: small, sessionBytesMax: fc.nat(6), bytesMax: fc.nat(9) });
  const batches = fc.array(fc.array(entry, { maxLength: 50, size: 'max' }));
  await fc.assert(
    fc.property(limits, batches, async (given, all) => {
      const group = new Group([], given);
      for (const batch of all) {
        expect(group.apply(...batch)).toHaveLength(batch.length);
        await group.from(group.machine.snapshot());
      }
    }),
    { numRuns: 40 },
  );
});
