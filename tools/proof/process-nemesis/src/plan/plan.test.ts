import { expect, test } from 'vitest';
import { laneOf, NEMESES, NEMESIS_KINDS, type NemesisKind, planFaults } from './plan.js';

const first = (seed: string, lane: keyof typeof NEMESES, count: number, kinds = NEMESIS_KINDS): NemesisKind[] => {
  const drawn: NemesisKind[] = [];
  for (const { kind } of planFaults(seed, lane, kinds)) if (drawn.push(kind) === count) break;
  return drawn;
};

test('the seed determines the sequence of faults', () => {
  expect(first('7', 'processes', 40)).toEqual(first('7', 'processes', 40));
  expect(first('7', 'processes', 40)).not.toEqual(first('8', 'processes', 40));
});

test('a lane injects every kind of fault before it repeats its kinds', () => {
  expect(new Set(first('1', 'links', NEMESES.links.length))).toEqual(new Set(NEMESES.links));
  // Kills and pauses come twice.
  expect(new Set(first('1', 'processes', NEMESES.processes.length + 2))).toEqual(new Set(NEMESES.processes));
});

test('only requested kinds are planned, so a lane without any is empty', () => {
  expect(new Set(first('1', 'links', 9, ['kill', 'slow']))).toEqual(new Set(['slow']));
  expect(first('1', 'links', 9, ['kill'])).toEqual([]);
});

test('each planned fault has its own random source', () => {
  const [one, other] = [...takeTwo(planFaults('3', 'links', NEMESIS_KINDS))];
  expect(one?.random.u32()).not.toBe(other?.random.u32());
});

test('every kind has one lane', () => {
  for (const kind of NEMESIS_KINDS) expect(NEMESES[laneOf(kind)]).toContain(kind);
});

function* takeTwo<T>(items: Iterable<T>): Generator<T> {
  let taken = 0;
  for (const item of items) {
    yield item;
    if (++taken === 2) return;
  }
}
