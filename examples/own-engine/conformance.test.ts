import { commandLine, Subprocess } from '@flotilla/fleet';
import { expect, test } from 'vitest';

const FILE = `${import.meta.dirname}/conformance.ts`;

test.concurrent.for([
  ['Node', process.execPath, ['--test-reporter=tap', FILE], /# pass \d{2}\n# fail 0/],
  [
    'Deno',
    commandLine('deno', [], FILE).command,
    ['test', '--no-lock', '--no-check', '--allow-all', FILE],
    /\(\d{2} steps\)/,
  ],
] as const)('the engine passes the conformance suite on %s', async ([, command, args, summary]) => {
  await using suite = new Subprocess(command, args, { cwd: import.meta.dirname });
  expect(await suite.ended).toMatchObject({ code: 0, output: expect.stringMatching(summary) });
});
