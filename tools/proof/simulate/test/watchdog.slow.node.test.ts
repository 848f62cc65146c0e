import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { expect, test } from 'vitest';

/** Runs a program in a process with a watchdog of 500 ms. */
function watched(program: string): SpawnSyncReturns<string> {
  const contents = `import { startWatchdog } from './process-guards.ts'; const reset = startWatchdog(500); ${program}`;
  const resolveDir = fileURLToPath(new URL('../src', import.meta.url));
  const { outputFiles } = buildSync({ stdin: { contents, resolveDir }, bundle: true, platform: 'node', write: false });
  return spawnSync(process.execPath, { input: outputFiles[0]?.text, encoding: 'utf8', timeout: 100_000 });
}

test('an endless loop is killed', () => {
  const { signal, stderr } = watched('for (;;);');
  expect(stderr).toContain('a run used more than 500 ms of processor time');
  expect(signal).toBe('SIGKILL');
});

test('time in which the process is idle does not count towards the limit', () => {
  expect(watched('setTimeout(() => {}, 1_500);').status).toBe(0);
});

test('the limit applies to each run, not to their sum', () => {
  expect(
    watched('while (process.cpuUsage().user < 1_500_000) { reset(); for (let i = 0; i < 1e7; i++); }').status,
  ).toBe(0);
});
