import { setTimeout as delay } from 'node:timers/promises';

/** The times between two calls of a 1 ms timer, in ms. */
export interface LoopPauses {
  /** Includes the time in which other processes had the processor. */
  readonly worst: number;
  /** CPU time of the event loop's thread, which includes its garbage collection. */
  readonly worstCpu: number;
  readonly p99Cpu: number;
}

/** Node 24 has it; the types are those of the oldest Node that is supported. */
const host = process as typeof process & { threadCpuUsage(): NodeJS.CpuUsage };

/** Watches the event loop of this process. */
export async function watchLoop(seconds: number): Promise<LoopPauses> {
  const used: number[] = [];
  let worst = 0;
  let before = clocks();
  const timer = setInterval(() => {
    const now = clocks();
    used.push(now.cpu - before.cpu);
    worst = Math.max(worst, now.wall - before.wall);
    before = now;
  }, 1);
  await delay(1_000 * seconds);
  clearInterval(timer);
  used.sort((a, b) => a - b);
  return { worst, worstCpu: used.at(-1) ?? 0, p99Cpu: used[Math.floor(used.length * 0.99)] ?? 0 };
}

function clocks(): { readonly wall: number; readonly cpu: number } {
  // Linux updates a thread's CPU time at scheduler ticks, and when the time of the whole process is read.
  process.cpuUsage();
  const { user, system } = host.threadCpuUsage();
  return { wall: performance.now(), cpu: (user + system) / 1_000 };
}
