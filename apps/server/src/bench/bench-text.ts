import type { BenchResult } from './measure-requests.js';

const BAR_WIDTH = 40;

/** The rate, the percentiles and a histogram, for people. */
export function benchText(operation: string, { perSecond, latencyMs, histogram, errors }: BenchResult): string {
  const percentiles = Object.entries(latencyMs).map(([name, ms]) => `${name} ${ms.toFixed(2)} ms`);
  const highest = Math.max(...histogram.map(({ count }) => count));
  const bars = histogram.map(({ upToMs, count }) => {
    const bar = '█'.repeat(Math.ceil((BAR_WIDTH * count) / highest));
    return `${`≤ ${Number(upToMs.toFixed(3))} ms`.padStart(12)} ${whole(count).padStart(10)} ${bar}`.trimEnd();
  });
  const failures = Object.entries(errors).map(([code, count]) => `${whole(count)} failed with ${code}`);
  return [`${operation}: ${whole(perSecond)} per second; ${percentiles.join(', ')}`, ...bars, ...failures].join('\n');
}

function whole(number: number): string {
  return Math.round(number).toLocaleString('en-US');
}
