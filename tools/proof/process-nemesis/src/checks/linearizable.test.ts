import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { History } from '@flotilla/linearizability';
import type { ClientInput, ClientOutput } from '@flotilla/simulator/internal';
import { expect, onTestFinished, test } from 'vitest';
import { checkHistory } from './linearizable.js';

/** Correct, and long enough for the checker to look at its clock. A delete makes it search. */
const history: History<ClientInput, ClientOutput> = Array.from({ length: 5_000 }, (_, at) => ({
  process: 'client',
  input: at % 2 === 0 ? { type: 'put', key: 'a', value: String(at) } : { type: 'delete', key: 'a' },
  output: null,
  callAt: 2 * at,
  returnAt: 2 * at + 1,
}));

test('a history that the checker cannot decide in time is a problem', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(async () => await rm(folder, { recursive: true }));
  expect(await checkHistory(history, folder, 'decided')).toEqual([]);
  expect(await checkHistory(history, folder, 'undecided', Number.MIN_VALUE)).toEqual([
    expect.stringContaining('the history is unknown for a'),
  ]);
});

test('a stale read is a problem', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(async () => await rm(folder, { recursive: true }));
  const stale: History<ClientInput, ClientOutput> = [
    { process: 'writer', input: { type: 'put', key: 'a', value: '1' }, output: null, callAt: 0, returnAt: 1 },
    { process: 'reader', input: { type: 'get', key: 'a' }, output: null, callAt: 2, returnAt: 3 },
  ];
  expect(await checkHistory(stale, folder, 'stale')).toEqual([expect.stringContaining('is not linearizable')]);
});
