import { simulate } from '@flotilla/simulator';

/** The hashes of some short runs, which must be the same on every engine. */
export async function hashes(): Promise<string> {
  const lines: string[] = [];
  await simulate({
    seeds: { from: 1, to: 4 },
    faultsMs: 6_000,
    minimiseRuns: 0,
    onRun: ({ plan, hash, observations, virtualMs }) =>
      lines.push(`${plan.seed} ${hash} ${observations} ${virtualMs}`),
  });
  return lines.join('\n');
}
