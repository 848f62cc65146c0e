import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { simulateMachine, SimulationFailure } from './simulate-machine.js';

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

/** A command switches a lamp on or off, and returns how often that was done. */
class Lamps implements StateMachine {
  on = new Set<number>();
  switches = 0;

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(({ data: [lamp = 0] }) => {
      if (!this.on.delete(lamp)) this.on.add(lamp);
      return encode(this.count());
    });
  }

  count(): number {
    return ++this.switches;
  }

  save(): Uint8Array {
    return encode([this.switches, ...this.on]);
  }

  load([switches = 0, ...on]: number[]): void {
    this.switches = switches;
    this.on = new Set(on);
  }

  snapshot(): PinnedSnapshot {
    const bytes = this.save();
    return pinned(() => bytes);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.load(JSON.parse(text) as number[]);
  }
}

function pinned(bytes: () => Uint8Array): PinnedSnapshot {
  return {
    async *read() {
      yield bytes();
    },
    release: () => undefined,
  };
}

const calls = (random: Prng): Uint8Array => Uint8Array.of(random.integer(0, 5));
/** Lamps with some methods replaced. */
const lampsWith = (methods: Partial<Lamps & StateMachine> & ThisType<Lamps>) => (): Lamps =>
  Object.assign(new Lamps(), methods);
let outside = 0;

test('a correct machine over bytes passes under faults, and never gets a command that it refuses', async () => {
  const machine = lampsWith({ refusal: ([lamp]) => (lamp === 4 ? invalidArgument('lamp', 'broken') : undefined) });
  const invariants = { 'lamp 4 stays off': ({ on }: Lamps) => !on.has(4) };
  const result = await simulateMachine({ machine, calls, invariants, seeds: 1 });
  expect(result.calls).toBeGreaterThan(50);
  expect(Object.keys(result.faults)).toEqual(expect.arrayContaining(['kill', 'snapshot-now', 'wipe']));
});

test.each<[string, () => Lamps, RegExp]>([
  ['a clock', lampsWith({ count: () => Date.now() }), /the command <0x0\d> reads Date\.now\(\)/],
  ['a variable outside', lampsWith({ count: () => ++outside }), /differs between two machines.*variable outside/],
  [
    'a snapshot that is not pinned',
    lampsWith({
      snapshot() {
        return pinned(() => this.save());
      },
    }),
    /the snapshot is not pinned: it was <\[0\]> when it was taken, and <\[1,\d\]> after the command/,
  ],
  [
    'a restore that loses state',
    lampsWith({
      load([switches = 0]) {
        this.switches = switches;
      },
    }),
    /into a new machine gives the state <\[1\]>\. restore\(\) loses a part/,
  ],
  [
    'a snapshot that leaves state out',
    lampsWith({
      save() {
        return encode([0, ...this.on]);
      },
    }),
    /another effect after restore\(\): the result is <1> instead of <2>/,
  ],
  [
    'a restore that keeps old state',
    lampsWith({
      load([switches = 0, ...on]) {
        this.switches = switches;
        for (const lamp of on) this.on.add(lamp);
      },
    }),
    /must replace all of the old state/,
  ],
  [
    'a throw',
    lampsWith({ count: () => JSON.parse('{') as number }),
    /the command <0x0\d> throws, which stops its group/,
  ],
])('%s is found and named', async (_, machine, message) => {
  const failure = simulateMachine({ machine, calls });
  await expect(failure).rejects.toThrow(SimulationFailure);
  await expect(failure).rejects.toThrow(message);
});

test('a failure that only a cluster shows names its seed, which repeats it', async () => {
  const machine = lampsWith({
    apply(commands) {
      this.switches += commands.length - 1;
      return Lamps.prototype.apply.call(this, commands);
    },
  });
  const failure = (await simulateMachine({ machine, calls }).catch((error: unknown) => error)) as SimulationFailure;
  expect(failure.message).toMatch(/Replicas that got the same commands differ.*\n.*\{ seed: \d \}/);
  await expect(simulateMachine({ machine, calls, seed: failure.seed })).rejects.toThrow(failure.message);
});

test('a broken invariant is named with its command', async () => {
  const invariants = { 'one lamp is off': ({ on }: Lamps) => on.size < 5 };
  await expect(simulateMachine({ machine: () => new Lamps(), calls, invariants })).rejects.toThrow(
    /the invariant "one lamp is off" does not hold after the command <0x0\d>/,
  );
});

const shared = new Lamps();

test.each<[object, string]>([
  [{ machine: shared }, 'machine must be the result of defineMachine, or a function'],
  [{ machine: () => shared }, 'machine must return a new object'],
  [{ machine: () => ({}) }, 'machine must return an object with the methods'],
  [
    { machine: () => Object.assign(new Lamps(), { open() {}, checkpoint() {}, close() {} }) },
    'keeps its state on disk',
  ],
  [{ calls: () => 'text' }, 'calls must return a Uint8Array'],
  [{ invariants: { typo: true } }, 'invariants.typo must be a function'],
  [{ seeds: 0 }, 'seeds must be an integer ≥ 1'],
  [{ seeds: 2, seed: 1 }, 'not both'],
  [{ invariant: {} }, 'options must only contain'],
])('invalid options are refused: %o', async (options, message) => {
  await expect(simulateMachine({ machine: () => new Lamps(), calls, ...options })).rejects.toMatchObject({
    code: 'InvalidArgument',
    message: expect.stringContaining(message) as string,
  });
});
