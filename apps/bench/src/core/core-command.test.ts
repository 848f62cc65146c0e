import { describe, expect, test } from 'vitest';
import { parseFlags } from '../figures/measurement.js';
import { compareCores, CORE } from './core-command.js';
import type { CoreShape } from './core-shape.js';
import { measureCore } from './measure-core.js';
import { median } from './median.js';
import { parseShape, shapeWords } from './parse-shape.js';

const noPeer = () => ({ isMeasured: false, reason: 'no go' }) as const;

function run(words: readonly string[], theirs?: readonly number[]) {
  return compareCores(
    parseFlags(CORE, words),
    () => [3000, 1000, 2000],
    () =>
      theirs === undefined ? noPeer() : { isMeasured: true, measure: () => theirs, [Symbol.dispose]: () => undefined },
  );
}

describe('bench core', () => {
  test('measures every combination', () => {
    const { rows } = run([], [1000]);
    expect(rows).toHaveLength(12);
    for (const row of rows) expect(row).toMatchObject({ own: 2000, 'own ratio': 2, slab: 2000, 'slab ratio': 2 });
  });

  test('says where the peer is absent', () => {
    expect(run(['--batches', '16']).notes).toContain('etcd/raft was not measured: no go');
  });

  test('never says a figure of slabs without saying so', () => {
    expect(Object.keys(run(['--payloads', 'slab']).rows[0] ?? {}).slice(4)).toEqual(['slab', 'slab ratio']);
    expect(() => run(['--payloads', 'free'])).toThrow(/payloads/);
  });

  test('refuses numbers that are none', () => {
    expect(() => run(['--batches', '0'])).toThrow(/batches/);
    expect(() => run(['--modes', 'all'])).toThrow(/modes/);
    expect(() => run(['--speed', '9'])).toThrow(/speed/);
  });
});

test.each([
  ['calls', 1],
  ['one', 2],
] as const)('the harness commits and applies on all three nodes, mode %s, %d groups', (mode, groups) => {
  const rates = measureCore({
    mode,
    payload: groups === 1 ? 'own' : 'slab',
    groups,
    batch: 16,
    seconds: 0.01,
    runs: 2,
  });
  expect(rates).toHaveLength(2);
  for (const rate of rates) expect(rate).toBeGreaterThan(0);
});

test('a shape is told to another process by words', () => {
  const shape: CoreShape = { mode: 'one', payload: 'slab', groups: 64, batch: 16, seconds: 0.5, runs: 3 };
  expect(parseShape(shapeWords(shape))).toEqual(shape);
  expect(() => parseShape(['-mode=many'])).toThrow(/mode/);
});

test('median', () => {
  expect(median([3, 1, 2])).toBe(2);
  expect(median([4, 1, 2, 3])).toBe(2.5);
});
