import type { MemoryFiles } from '@flotilla/storage/memory';
import type { Tally } from '../report/tally.js';
import { watchSteps } from './crash-point.js';
import { VICTIM, watchRefusals } from './damaged-member.js';
import { clusterOf, type Scenario } from './scenarios.js';

/**
 * Replaces the whole folder of one member by an earlier copy, taken at its n-th step of a scenario, while the member is
 * down, and restarts it. A folder on its own cannot tell that it is an old copy, but the leader knows what the replica
 * had acknowledged. Either the member stops and is replaced, or nothing acknowledged is missing and it continues. In
 * both cases the cluster must recover.
 */
export async function rolledBackMembers(scenario: Scenario, seed: number, count: number, tally: Tally): Promise<void> {
  const copies = await copiesOf(scenario, seed);
  for (let at = 0; at < count; at++) {
    const number = Math.floor((at * copies) / count) + 1;
    await rolledBackMember(scenario, seed, number, tally);
  }
}

/** Repeats the test with the copy from this step of the victim. */
export async function rolledBackMember(scenario: Scenario, seed: number, number: number, tally: Tally): Promise<void> {
  const replay = `--only flips --scenario ${scenario.name} --seed ${seed} --damage rollback:${number}`;
  await tally.flip('earlier copy of a whole folder in a cluster', replay, async () => {
    // Invariants that remember the earlier data of this disk would rightly report a violation at once.
    const run = clusterOf(scenario, seed, { tolerated: 'refusal', isContinued: true });
    try {
      await scenario.prepare(run);
      let copy: MemoryFiles | undefined;
      const { disk } = run.cluster.node(VICTIM);
      const stop = watchSteps(run, (step) => {
        if (step.machine === VICTIM && step.kind === 'call' && step.number === number) copy = disk.files.fork('all');
        return undefined;
      });
      await scenario.body(run);
      stop();
      if (copy === undefined) throw new RangeError(`${VICTIM} has no step ${number}`);
      run.cluster.node(VICTIM).kill();
      disk.replaceBy(copy);
      disk.isDamaged = true;
      const refused = watchRefusals(run);
      run.start(VICTIM);
      await run.world.advance(3_000);
      await run.write(2, 2);
      await run.check(scenario.voters, undefined);
      return refused() ? 'refused' : 'same';
    } finally {
      run.end();
    }
  });
}

/** Number of storage calls of the victim in the body of the scenario. */
async function copiesOf(scenario: Scenario, seed: number): Promise<number> {
  const run = clusterOf(scenario, seed);
  await scenario.prepare(run);
  let calls = 0;
  watchSteps(run, ({ machine, kind, number }) => {
    if (machine === VICTIM && kind === 'call') calls = number;
    return undefined;
  });
  await scenario.body(run);
  run.end();
  return calls;
}
