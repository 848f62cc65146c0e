import { expect, test } from 'vitest';
import { NodeTroubles } from './node-troubles.js';

const MINUTE_MS = 60_000;

/** The sweeps of a node that watches node 2. All times are in minutes, and dead nodes are replaced after ten. */
class Sweeps {
  leftAt: number | undefined;
  unsteadyFor: number | undefined;
  mayReplace = true;
  /** The nodes that each of the others sees come and go. */
  witnesses: number[][] = [[2]];
  readonly #troubles = new NodeTroubles({
    replaceDeadAfterMs: 10 * MINUTE_MS,
    absentAfterMs: 0,
    presence: {
      awaySinceMs: () => (this.leftAt === undefined ? undefined : this.leftAt * MINUTE_MS),
      unsteady: () =>
        new Map(this.unsteadyFor === undefined ? [] : [[2, { forMs: this.unsteadyFor * MINUTE_MS, trustedInMs: 1 }]]),
    },
  });

  isDead(minute: number, isHeard: boolean): boolean {
    return this.at(minute, isHeard).dead.has(2);
  }

  at(minute: number, isHeard: boolean) {
    const load = { labels: [], hears: isHeard ? [2] : [], cpu: 0, groups: [] };
    const answers = this.witnesses.map((unsteady, at) => ({ ...load, node: 1 + 2 * at, unsteady }));
    return this.#troubles.add([1, 2], answers, () => this.mayReplace, minute * MINUTE_MS);
  }
}

test('an absence counts from the last heartbeat, however rare the sweeps are', () => {
  const sweeps = new Sweeps();
  sweeps.isDead(0, true);
  sweeps.leftAt = 14;
  expect([sweeps.isDead(15, false), sweeps.isDead(23, false), sweeps.isDead(24, false)]).toEqual([false, false, true]);
  // It was back between two sweeps.
  sweeps.leftAt = 38;
  expect(sweeps.isDead(39, false)).toBe(false);
});

test('a node that only others could hear is away from the first sweep at which they do not', () => {
  const sweeps = new Sweeps();
  sweeps.leftAt = 0;
  sweeps.isDead(20, true);
  expect([sweeps.isDead(35, false), sweeps.isDead(45, false)]).toEqual([false, true]);
});

test('a node that has come and gone for as long counts as dead, unless it must be kept', () => {
  const isDead = (fields: Partial<Sweeps>) => Object.assign(new Sweeps(), fields).isDead(30, true);
  expect([{ unsteadyFor: 9 }, { unsteadyFor: 10 }, { unsteadyFor: 10, mayReplace: false }].map(isDead)).toEqual([
    false,
    true,
    false,
  ]);
});

test('a node does not come and go if most others see it stay', () => {
  const isDead = (...witnesses: number[][]) =>
    Object.assign(new Sweeps(), { unsteadyFor: 10, witnesses }).isDead(30, true);
  expect([isDead([2], [], []), isDead([2], [2], [])]).toEqual([false, true]);
});

test('a flapping node that stays away counts as gone', () => {
  const sweeps = Object.assign(new Sweeps(), { unsteadyFor: 10 });
  expect([30, 39, 40].map((minute) => sweeps.at(minute, false).restless.has(2))).toEqual([true, true, false]);
});
