import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { FlotillaClient } from '@flotilla/client';

/** Each locker has its own lock, or all lockers compete for one. */
export type Share = 'own' | 'one';

const WARM_UP_MS = 1_000;

/** Takes and releases locks with concurrent lockers. Resolves to pairs per second. */
export async function lockPairs(
  clients: readonly FlotillaClient[],
  lockers: number,
  seconds: number,
  share: Share,
): Promise<number> {
  let done = 0;
  const begun = performance.now() + WARM_UP_MS;
  const end = begun + seconds * 1_000;
  const run = async (locker: number): Promise<void> => {
    const client = clients[locker % clients.length] as FlotillaClient;
    const name = share === 'own' ? `bench/${locker}` : 'bench';
    while (performance.now() < end) {
      const lock = await client.lock(name);
      await lock.release();
      const now = performance.now();
      if (now >= begun && now < end) done++;
    }
  };
  await Promise.all(Array.from({ length: lockers }, (_, locker) => run(locker)));
  return done / seconds;
}

/** A program that takes a lock, prints a line when it has the lock, and keeps it. */
export interface LockProgram {
  readonly command: string;
  readonly args: readonly string[];
}

const WAITING_MS = 1_500;

/** Kills the holder of a lock. Resolves to the time until a waiting process has the lock, in ms. */
export async function takeoverMs({ command, args }: LockProgram): Promise<number> {
  const start = async (): Promise<{ kill(): void; readonly held: Promise<unknown> }> => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    return { kill: () => void child.kill('SIGKILL'), held: once(child.stdout, 'data') };
  };
  const holder = await start();
  await holder.held;
  const next = await start();
  await new Promise((resolve) => setTimeout(resolve, WAITING_MS));
  const killed = performance.now();
  holder.kill();
  await next.held;
  next.kill();
  return performance.now() - killed;
}
