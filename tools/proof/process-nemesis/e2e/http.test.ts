import { expect, test } from 'vitest';
import { run } from './run.js';

const MINUTES = process.env['FLOTILLA_FULL'] === '1' ? '2' : '0.1';

test('over HTTP, histories are linearizable, adds count once and a watch misses nothing while servers are killed', async () => {
  const flags = ['--http', '--nemesis', 'kill', '--election-timeout-ms', '300'];
  const { code, stdout } = await run('main', ...flags, '--minutes', MINUTES, '--seed', 'continuous integration');
  expect(code, stdout).toBe(0);
  for (const count of ['results', 'interrupted', 'repeated', 'refused', 'events', 'resumed']) {
    expect(stdout).toMatch(new RegExp(`over HTTP:.* [1-9]\\d* ${count}`));
  }
}, 900_000);
