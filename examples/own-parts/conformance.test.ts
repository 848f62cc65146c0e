// tools/checks/test/install.test.mjs runs main.ts, outside the repository.
import { commandLine, Subprocess } from '@flotilla/fleet';
import { expect, test } from 'vitest';

const FILE = `${import.meta.dirname}/conformance.ts`;

test.concurrent.for([
  ['Node', process.execPath, ['--test-reporter=tap', FILE], /# pass \d{3}\n# fail 0/],
  [
    'Deno',
    commandLine('deno', [], FILE).command,
    ['test', '--no-lock', '--no-check', '--allow-all', FILE],
    /\(\d{3} steps\)/,
  ],
] as const)('TCP and SQLite pass the conformance suites on %s', async ([, command, args, summary]) => {
  await using suites = new Subprocess(command, args, { cwd: import.meta.dirname });
  expect(await suites.ended).toMatchObject({ code: 0, output: expect.stringMatching(summary) });
});
