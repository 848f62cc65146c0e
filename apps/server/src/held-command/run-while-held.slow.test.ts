import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CommandProcesses } from './command-processes.js';
import { runWhileHeld } from './run-while-held.js';
import { sendSignal } from './shell.js';

const OPTIONS = { ttlMs: 1_000, waitsForBackground: true, interrupted: new AbortController().signal, notify: () => {} };

describe.skipIf(process.platform !== 'linux')('the processes of a command', () => {
  test.each(['proc', 'ps'] as const)('are found through %s, and unrelated processes are not', async (source) => {
    const [ours, other] = [new CommandProcesses(source), new CommandProcesses(source)];
    const stranger = other.start(['sleep', '60'], {});
    onTestFinished(() => other.signalChild('SIGKILL'));
    await once(ours.start(['sh', '-c', '(setsid sleep 60 >/dev/null 2>&1 &)'], {}), 'exit');
    await vi.waitFor(async () => expect(await ours.list()).toMatchObject([{ isInOurGroup: false }]), 30_000);
    for (const { pid } of (await ours.list()) ?? []) sendSignal(pid, 'SIGKILL');
    await vi.waitFor(async () => expect(await ours.list()).toEqual([]), 30_000);
    expect(await other.list()).toEqual([{ pid: stranger.pid, isInOurGroup: true }]);
  });

  test('get SIGTERM and then SIGKILL when keep-alives end, before the lock is known to be lost', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'flotilla-held-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    const log = join(folder, 'log');
    const lock = { token: 1, remainingMs: 60_000, signal: new AbortController().signal };
    const script = `trap 'echo TERM >>${log}' TERM; echo runs >${log}; while [ -e ${log} ]; do sleep 0.05; done 2>&-`;
    const ended = runWhileHeld(['sh', '-c', script], lock, { ...OPTIONS, ttlMs: 20_000 });
    await vi.waitFor(() => readFile(log), 30_000);
    const lostAt = Date.now() + 3_000;
    Object.defineProperty(lock, 'remainingMs', { get: () => lostAt - Date.now() });
    expect(await ended).toBe('lost');
    expect(await readFile(log, 'utf8')).toBe('runs\nTERM\n');
  });

  test('are not started under a lock that is about to expire', async () => {
    const lock = { token: 1, remainingMs: 100, signal: AbortSignal.timeout(200) };
    expect(await runWhileHeld(['true'], lock, OPTIONS)).toBe('not started');
  });
});
