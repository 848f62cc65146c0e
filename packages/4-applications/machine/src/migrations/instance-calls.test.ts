import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { KvStore } from '@flotilla/kv';
import { hashRange } from '@flotilla/kv/internal';
import { encodeCommand, headKeyOf, instanceOfHead } from '@flotilla/protocol/internal';
import { encodeValue, settle } from '@flotilla/machine-format/internal';
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../define-machine.js';
import type { AnyMachine, StateOf } from '../machine-types.js';
import { ALL_INSTANCES } from '../instance/instance-address.js';
import { encodeLegacyCall, STATE_BYTES_MAX } from './formats.js';
import { InstanceCalls } from './instance-calls.js';
import { groupsThatDeferCalls } from './logged-calls.js';
import * as fc from 'fast-check';

function encodeCall(version: number, name: string, args: readonly unknown[], timeMs = 0, seed = 0): Uint8Array {
  return encodeLegacyCall({ version, timeMs, seed, name, args: encodeValue(args) });
}

/** One replica that runs logged calls. */
class LocalModel<M extends AnyMachine> {
  readonly #machine: M;
  readonly #calls: InstanceCalls;
  readonly #store: KvStore;

  constructor(machine: M, store = new KvStore()) {
    this.#machine = machine;
    this.#calls = new InstanceCalls(machine);
    this.#store = store;
  }

  call(key: string | undefined, name: string, args: readonly unknown[], { now = 0, seed = 0 } = {}): unknown {
    const outcome = this.#calls.command(this.#store, {
      key: utf8Encode(headKeyOf(key)),
      body: encodeCall(1, name, args, now, seed),
    });
    this.#store.commit();
    return settle(outcome);
  }

  state(key: string): StateOf<M> {
    const { version, state } = this.#calls.stateOf(this.#store, utf8Encode(headKeyOf(key)));
    return (version === 0 ? this.#machine.initial() : state) as StateOf<M>;
  }
}

function hashOf(store: KvStore): number {
  const steps = hashRange(store, ALL_INSTANCES, store.revision);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

const initialOf = (padding: number) => () => ({
  padding: 'x'.repeat(padding),
  map: new Map<number, { n: number; at: Date }>(),
  list: [] as { n: number; bytes: Uint8Array }[],
  set: new Set<number>(),
  fields: {} as Record<string, unknown>,
});
type State = ReturnType<ReturnType<typeof initialOf>>;

const EDITS: Record<string, (state: State, n: number) => unknown> = {
  set: (state, n) => state.map.set(n, { n, at: new Date(n) }).size,
  touch: (state, n) => state.map.get(n)?.at.setTime(n * 1_000 + state.list.length),
  moveToEnd(state, n) {
    const entry = state.map.get(n);
    if (entry !== undefined && state.map.delete(n)) state.map.set(n, entry);
    return [...state.map.keys()];
  },
  unset: (state, n) => state.map.delete(n),
  push: (state, n) => state.list.push({ n, bytes: Uint8Array.of(n) }),
  shift: (state) => state.list.shift(),
  sort: (state) => void state.list.sort((a, b) => a.n - b.n),
  count: (state, n) => state.list.forEach((item) => (item.n += n)),
  flip: (state, n) => state.list.find((item) => item.n >= n)?.bytes.fill(state.set.size),
  toggle: (state, n) => state.set.delete(n) || state.set.add(n).size,
  field: (state, n) => (`f${n}` in state.fields ? delete state.fields[`f${n}`] : (state.fields[`f${n}`] = [n])),
};

function edit(state: State, names: readonly string[], n: number, fails: boolean): unknown {
  const result = names.map((name) => EDITS[name]?.(state, n)).at(-1);
  if (fails) throw new Error('refused');
  return result;
}

function editable(padding: number) {
  return defineMachine({
    initial: initialOf(padding),
    commands: { edit, store: (state, make: string) => void state.map.set(1, { n: 1, at: Symbol(make) as never }) },
  });
}

function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return (error as Error).message;
  }
}

describe.each([
  ['a small state', 0],
  ['a large state', 20_000],
])('%s', (_, padding) => {
  const machine = editable(padding);

  test('behaves like a plain value, is the same after any restart, and no throw changes it', async () => {
    const step = fc.record({
      edits: fc.array(fc.constantFrom(...Object.keys(EDITS)), { minLength: 1, maxLength: 3 }),
      n: fc.nat(4),
      fails: fc.constantFrom(false, false, false, true),
      restarts: fc.boolean(),
    });
    const check = fc.property(fc.array(step, { minLength: 30, maxLength: 60 }), (steps) => {
      const [warmStore, coldStore] = [new KvStore(), new KvStore()];
      const warm = new LocalModel(machine, warmStore);
      let cold = new LocalModel(machine, coldStore);
      let plain = machine.initial();
      for (const { edits, n, fails, restarts } of steps) {
        if (restarts) cold = new LocalModel(machine, coldStore);
        const copy = structuredClone(plain);
        const expected = attempt(() => edit(copy, edits, n, fails));
        if (!fails) plain = structuredClone(copy);
        for (const model of [warm, cold]) {
          expect(attempt(() => model.call('a', 'edit', [edits, n, fails]))).toEqual(expected);
        }
      }
      expect(warm.state('a')).toEqual(plain);
      expect([...cold.state('a').map.keys()]).toEqual([...plain.map.keys()]);
      expect(hashOf(coldStore)).toBe(hashOf(warmStore));
    });
    await fc.assert(check, { numRuns: 25 });
  });

  test('refuses a value that cannot be stored with its path, and stays as it was', () => {
    const model = new LocalModel(machine);
    model.call('a', 'edit', [['set'], 1, false]);
    expect(() => model.call('a', 'store', ['x'])).toThrow('state.map.get(1).at: a symbol cannot be stored');
    expect(model.state('a').map.get(1)?.at).toEqual(new Date(1));
  });

  test('has another hash as soon as a command did something else', () => {
    const hashes = [1, 2].map((key) => {
      const store = new KvStore();
      const commands = { edit, drop: (state: State) => void state.map.delete(key) };
      const model = new LocalModel(defineMachine({ initial: initialOf(padding), commands }), store);
      for (const n of [1, 2]) model.call('a', 'edit', [['set'], n, false]);
      model.call('a', 'drop', []);
      return hashOf(store);
    });
    expect(hashes[0]).not.toBe(hashes[1]);
  });

  test('gets the calls that a recovery kept without the code, but not those that throw', () => {
    const groups = groupsThatDeferCalls();
    groups.stateMachine(1);
    const replica = groups.machine(1)!;
    new LocalModel(machine, replica.store).call('a', 'edit', [['push'], 1, false]);
    const logged = (key: string, name: string, ...args: unknown[]) => {
      const operation = { kind: 'call', key: utf8Encode(headKeyOf(key)), body: encodeCall(1, name, args) } as const;
      return { index: 1, term: 1, data: encodeCommand({ keyspace: 0, operation }) };
    };
    replica.apply([
      logged('a', 'edit', ['push'], 2, false),
      logged('a', 'edit', ['push'], 3, true),
      logged('a', 'store', 'x'),
      logged('new', 'edit', ['push'], 4, false),
    ]);
    const model = new LocalModel(machine, replica.store);
    expect(model.call('a', 'edit', [['push'], 5, false])).toBe(3);
    expect(model.state('a').list.map(({ n }) => n)).toEqual([1, 2, 5]);
    expect(model.state('new').list).toHaveLength(1);
  });
});

test('most commands on a large state store only their call', () => {
  const store = new KvStore();
  const model = new LocalModel(editable(1_000_000), store);
  for (let n = 0; n < 200; n++) model.call('a', 'edit', [['push'], n, false]);
  expect(store.stats.historyBytes).toBeLessThan(3 * 1_000_000);
  expect(store.stats.keys).toBeLessThan(110);
});

test('a state that shrinks leaves no keys behind once it is saved, and one above the limit is refused', () => {
  const commands = { resize: (state: State, bytes: number) => void (state.padding = 'x'.repeat(bytes)) };
  const store = new KvStore();
  const model = new LocalModel(defineMachine({ initial: initialOf(600_000), commands }), store);
  model.call('a', 'resize', [700_000]);
  expect(() => model.call('a', 'resize', [STATE_BYTES_MAX])).toThrow(
    expect.objectContaining({ code: 'LimitExceeded' }),
  );
  expect(model.state('a').padding).toHaveLength(700_000);
  for (let bytes = 0; bytes <= 100; bytes++) model.call('a', 'resize', [bytes]);
  expect(store.stats.keys).toBe(1);
});

describe('a command', () => {
  class SoldOut extends Error {
    override name = 'SoldOut';
    item = 'apple';
    retry = () => undefined;
  }
  const machine = defineMachine({
    initial: () => ({ draws: [] as number[] }),
    commands: {
      draw(state) {
        state.draws.push(this.random(), this.random());
        return { key: this.key, now: this.now, draws: state.draws };
      },
      soldOut() {
        throw new SoldOut('no apples');
      },
      slip: (state) => (state as unknown as { missing: string }).missing.length,
      lazy(state) {
        state.draws.push(1);
        return {
          get total(): number {
            throw new Error('not now');
          },
        };
      },
      later: (state) => (state.draws.push(1), Promise.reject(new Error('too late'))),
    },
  });

  test('gets its key, and its time and random numbers from the call', () => {
    const draw = (seed: number) => new LocalModel(machine).call('a{b}%', 'draw', [], { now: 5, seed });
    expect(draw(1)).toMatchInlineSnapshot(`
      {
        "draws": [
          0.09065008858754342,
          0.04918378061513551,
        ],
        "key": "a{b}%",
        "now": 5,
      }
    `);
    expect(draw(2)).not.toEqual(draw(1));
  });

  test('never gets a time before that of the last change', () => {
    const model = new LocalModel(machine);
    model.call(undefined, 'draw', [], { now: 5 });
    expect(model.call(undefined, 'draw', [], { now: 3 })).toMatchObject({ key: undefined, now: 5 });
  });

  test('gives its error to the caller with the name, the message and the fields', () => {
    const model = new LocalModel(machine);
    expect(() => model.call('a', 'soldOut', [])).toThrow(
      expect.objectContaining({ name: 'SoldOut', message: 'no apples', item: 'apple' }),
    );
    expect(() => model.call('a', 'slip', [])).toThrow(TypeError);
  });

  test('whose result throws when it is read changes nothing, and its caller gets the error', () => {
    const store = new KvStore();
    const call = { key: utf8Encode(headKeyOf('a')), body: encodeCall(1, 'lazy', []) };
    const outcome = new InstanceCalls(machine).command(store, call);
    expect(() => settle(outcome)).toThrow('not now');
    expect(store.stats.keys).toBe(0);
  });

  test('that returns a promise is refused, and changes nothing', () => {
    const model = new LocalModel(machine);
    expect(() => model.call('a', 'later', [])).toThrow('result: an instance of Promise cannot be stored');
    expect(model.state('a').draws).toEqual([]);
  });

  test('is stored, with its instance, in bytes that stay as they are', () => {
    const store = new KvStore();
    new LocalModel(editable(0), store).call('a', 'edit', [['toggle'], 1, false], { now: 5 });
    expect(toHex(store.latest('\0_machine/{a}')!.value)).toMatchInlineSnapshot(
      `"01010529000000000000a56770616464696e6760636d6170d90103a0646c6973748063736574d901028101666669656c6473a0"`,
    );
    expect(toHex(encodeCall(2, 'add', [1], 5, 6))).toMatchInlineSnapshot(`"0102050603616464028101"`);
  });
});

test('each key has a head of its own, which is no prefix of another', async () => {
  const key = fc.option(fc.string({ unit: fc.constantFrom('%', '{', '}', '7', 'D', '/', 'é'), minLength: 1 }), {
    nil: undefined,
  });
  await fc.assert(
    fc.property(key, key, (a, b) => {
      expect(instanceOfHead(utf8Encode(headKeyOf(a)))?.key).toBe(a);
      expect(headKeyOf(a).startsWith(headKeyOf(b))).toBe(a === b);
    }),
  );
});
