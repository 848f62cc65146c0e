import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { onTestFinished, test } from 'vitest';
import { until } from '../../../1-basics/runtime/test/real-io.js';
import { isAlive } from './owner.js';

test.runIf(process.platform === 'linux')('a killed owner is dead although its parent has not reaped it', async () => {
  const parent = spawn('sh', ['-c', 'sleep 100 & echo $!; exec sleep 100']);
  onTestFinished(() => void parent.kill('SIGKILL'));
  const pid = Number(String(await once(parent.stdout, 'data')));
  await until(async () => (await readFile(`/proc/${parent.pid}/comm`, 'utf8')) === 'sleep\n');
  process.kill(pid, 'SIGKILL');
  await until(async () => !(await isAlive({ pid })));
});
