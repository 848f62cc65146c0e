import { expect, test } from 'vitest';
import { NEMESIS_KINDS } from '../src/plan/plan.js';
import { run } from './run.js';

/** Further rounds follow until every kind of fault has had an effect. */
const MINUTES = process.env['FLOTILLA_FULL'] === '1' ? '1' : '0.5';

test('under every kind of fault, no acknowledged write is lost, histories are linearizable, and replicas agree', async (context) => {
  const { code, stdout } = await run('main', '--minutes', MINUTES, '--seed', 'continuous integration');
  const last = stdout.trimEnd().split('\n').at(-1) ?? '';
  // A run that fails says where data, logs and histories are.
  expect(code, stdout).toBe(0);
  expect(last).toMatch(/^seed continuous integration; .* operations .*; PASSED$/);
  for (const kind of NEMESIS_KINDS) {
    expect(last).toMatch(new RegExp(`\\b${kind} [1-9]|skipped on this computer: .*\\b${kind}\\b`));
  }
  context.skip(last.includes('skipped on this computer'), 'passed, but this computer cannot fill a disk');
}, 900_000);
