import { PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';

/** The times between two calls of a 1 ms timer, in ms. */
export interface LoopPauses {
  /** Includes the time in which other processes had the processor. */
  readonly worst: number;
  /** CPU time of the event loop's thread, which includes its garbage collection. */
  readonly worstCpu: number;
  readonly p99Cpu: number;
  /** Like `worstCpu`, among the times in which the garbage collector did not stop the thread. */
  readonly worstCodeCpu: number;
}

/** Node 24 has it; the types are those of the oldest Node that is supported. */
const host = process as typeof process & { threadCpuUsage(): NodeJS.CpuUsage };

/** Watches the event loop of this process. */
export async function watchLoop(seconds: number): Promise<LoopPauses> {
  const collections: number[] = [];
  const observer = new PerformanceObserver((list) => {
    for (const { startTime } of list.getEntries()) collections.push(startTime);
  });
  observer.observe({ entryTypes: ['gc'] });
  const pauses: { from: number; to: number; cpu: number }[] = [];
  let before = clocks();
  const timer = setInterval(() => {
    const now = clocks();
    pauses.push({ from: before.wall, to: now.wall, cpu: now.cpu - before.cpu });
    before = now;
  }, 1);
  await delay(1_000 * seconds);
  clearInterval(timer);
  // Collections are reported a moment later.
  await delay(50);
  observer.disconnect();
  pauses.sort((a, b) => b.cpu - a.cpu);
  return {
    worst: pauses.reduce((worst, { from, to }) => Math.max(worst, to - from), 0),
    worstCpu: pauses[0]?.cpu ?? 0,
    p99Cpu: pauses[Math.floor(pauses.length / 100)]?.cpu ?? 0,
    worstCodeCpu: pauses.find(({ from, to }) => !collections.some((at) => at >= from && at < to))?.cpu ?? 0,
  };
}

function clocks(): { readonly wall: number; readonly cpu: number } {
  // Linux updates a thread's CPU time at scheduler ticks, and when the time of the whole process is read.
  process.cpuUsage();
  const { user, system } = host.threadCpuUsage();
  return { wall: performance.now(), cpu: (user + system) / 1_000 };
}
