import { describe, expect, test } from 'vitest';
import { median } from '../figures/load.js';
import { parseFlags } from '../figures/measurement.js';
import { compareCores, CORE } from './core-command.js';
import { measureCore } from './measure-core.js';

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

  test('adds a note if etcd/raft could not be measured', () => {
    expect(run(['--batches', '16']).notes).toContain('etcd/raft was not measured: no go');
  });

  test('names each column after its kind of payload', () => {
    expect(Object.keys(run(['--payloads', 'slab']).rows[0] ?? {}).slice(4)).toEqual(['slab', 'slab ratio']);
    expect(() => run(['--payloads', 'free'])).toThrow(/payloads/);
  });

  test('rejects invalid values and unknown flags', () => {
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

test('the median is the middle number, or the mean of the two middle ones', () => {
  expect(median([3, 1, 2])).toBe(2);
  expect(median([4, 1, 2, 3])).toBe(2.5);
});
