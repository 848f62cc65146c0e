import { expect, test } from 'vitest';
import { run } from './run.js';

/** Further rounds follow until each kind of fault has had an effect. */
const FAULTS =
  process.env['FLOTILLA_FULL'] === '1'
    ? ['--minutes', '2']
    : ['--minutes', '0.2', '--nemesis', 'kill,pause,disk-full,partition'];

test('under faults, tenants are linearizable, apply each command once, and end with equal, sound files', async (context) => {
  const { code, stdout } = await run('main', '--tenants', ...FAULTS, '--seed', 'continuous integration');
  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(/; [1-9]\d* operations .*; [1-9]\d* replicas compared; .*; PASSED$/m);
  context.skip(stdout.includes('skipped on this computer'), 'passed, but this computer cannot fill a disk');
}, 900_000);
