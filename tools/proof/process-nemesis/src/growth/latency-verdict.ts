import type { Latencies } from './growth.js';
import { p99 } from './put-probe.js';

/** The p99 of all acts together may be so many times that of the quiet cluster. */
const RATIO_MAX = 3;

/** A line for each part of the story, and the problem if puts were too slow. */
export function judgeLatency({ quiet, byAct }: Latencies): { readonly lines: string[]; readonly problems: string[] } {
  const all = [...byAct.values()].flat();
  const ratioOf = (latencies: readonly number[]): number => p99(latencies) / p99(quiet);
  const lines = [['quiet', quiet] as const, ...byAct, ['all changes', all] as const].map(
    ([title, latencies]) =>
      `${title.padEnd(24)}${String(latencies.length).padStart(6)} puts, p99 ` +
      `${p99(latencies).toFixed(1).padStart(7)} ms, ${ratioOf(latencies).toFixed(1).padStart(5)} x`,
  );
  const problem = `the p99 of puts was ${ratioOf(all).toFixed(1)} times that of the quiet cluster; the limit is ${RATIO_MAX}`;
  return { lines, problems: ratioOf(all) <= RATIO_MAX ? [] : [problem] };
}
