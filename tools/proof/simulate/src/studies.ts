import {
  compareWithThesis,
  type ElectionComparison,
  runFiveNodeGraphs,
  runLinkCuts,
  type SeedRange,
} from '@flotilla/simulator';
import {
  drawLastingFaultPlan,
  drawSlowLinkPlan,
  graphSummary,
  graphTable,
  lastingFaultPlanText,
  LastingFaultRun,
  measureHeartbeats,
  slowLinkPlanText,
  SlowLinkRun,
} from '@flotilla/simulator/internal';

const WITHIN_999 = 0.999;

/**
 * Runs clusters with links cut for good: all cuts between three computers, and some between five. `all` tests every
 * leader and every shape. Resolves with the exit code.
 */
export async function studyGraphs(extent: 'named' | 'all', seed: number): Promise<number> {
  const leaders = extent === 'all' ? 'all' : 'first';
  const outcomes = [
    ...(await runLinkCuts({ seed, leaders })),
    ...(await runFiveNodeGraphs({ seed, leaders, graphs: extent })),
  ];
  process.stdout.write(`${graphTable(outcomes)}\n${graphSummary(outcomes)}\n`);
  return outcomes.some(({ violation }) => violation !== undefined) ? 1 : 0;
}

/**
 * Runs a cluster on slow links for each seed, and prints how much of their time limits the calls took. Resolves with
 * the exit code.
 */
export async function studySlowLinks({ from, to }: SeedRange): Promise<number> {
  let failed = 0;
  for (let seed = from; seed <= to; seed++) {
    const plan = drawSlowLinkPlan(seed);
    const { violation, shares } = await new SlowLinkRun(plan).run();
    const taken = [...shares].map(([what, share]) => `${what} ${percent(share)}`).join(', ');
    if (violation !== undefined) failed++;
    process.stdout.write(
      `${slowLinkPlanText(plan)}\n  ${violation === undefined ? taken : `FAILED: ${violation.message}`}\n`,
    );
  }
  process.stdout.write(`slow links: ${to - from + 1 - failed} passed, ${failed} failed\n`);
  return failed === 0 ? 0 : 1;
}

/**
 * Runs a large cluster with faults that nobody mends for each seed, and prints how soon it healed. Resolves with the
 * exit code.
 */
export async function studyLastingFaults({ from, to }: SeedRange): Promise<number> {
  let failed = 0;
  for (let seed = from; seed <= to; seed++) {
    const plan = drawLastingFaultPlan(seed);
    const { violation, healedMs, lostGroups } = await new LastingFaultRun(plan).run();
    const healed = `healed ${Math.round(healedMs / 1_000)} s after the last fault; groups without a majority: ${lostGroups}`;
    if (violation !== undefined) failed++;
    const outcome = violation === undefined ? healed : `FAILED: ${violation.invariant}: ${violation.message}`;
    process.stdout.write(`${lastingFaultPlanText(plan)}\n  ${outcome}\n`);
  }
  process.stdout.write(`lasting faults: ${to - from + 1 - failed} passed, ${failed} failed\n`);
  return failed === 0 ? 0 : 1;
}

/** Compares election times with the figures of the Raft thesis. Resolves with the exit code. */
export async function studyElections(count: number, seed: number): Promise<number> {
  const comparisons = await compareWithThesis(count, seed);
  for (const comparison of comparisons) process.stdout.write(`${electionRow(comparison)}\n`);
  return comparisons.every(({ agrees }) => agrees) ? 0 : 1;
}

/** Prints what idle clusters of these sizes send. */
export async function studyHeartbeats(sizes: readonly number[], seed: number): Promise<void> {
  for (const nodes of sizes) {
    const { connections, messagesPerSecond, bytesPerSecond } = await measureHeartbeats(nodes, seed);
    const sent = (senders: number): string =>
      `${Math.round(messagesPerSecond / senders)} messages/s, ${(bytesPerSecond / senders / 1_000).toFixed(1)} kB/s`;
    process.stdout.write(
      `servers ${nodes} | connections ${connections} | each sends ${sent(nodes)} | all send ${sent(1)}\n`,
    );
  }
}

function electionRow({ figure, times, meanDeviation, agrees }: ElectionComparison): string {
  return [
    figure.setup.name,
    `elections ${times.count}`,
    `mean ${times.meanMs.toFixed(1)} ms (thesis ${figure.meanMs}, ${percent(meanDeviation)})`,
    `99.9 % within ${times.quantileMs(WITHIN_999).toFixed(0)} ms (thesis ${figure.within999Ms})`,
    `split votes ${percent(times.splitRate)}`,
    agrees ? 'agrees' : 'differs',
  ].join(' | ');
}

function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
