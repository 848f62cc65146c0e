import { spawn } from 'node:child_process';
import { once } from 'node:events';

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
