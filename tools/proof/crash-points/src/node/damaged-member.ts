import { Prng } from '@flotilla/runtime/virtual';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { applyDamage, type Damage, fileDamages, type FileHistory, nameOfDamage } from '../flips/damage.js';
import type { FlipOutcome, Tally } from '../report/tally.js';
import type { CrashCluster } from './crash-cluster.js';
import { watchSteps } from './crash-point.js';
import { stepsOf } from './node-crashes.js';
import { type Scenario, withCluster } from './scenarios.js';

/** The member that is damaged. */
const VICTIM = 'n3';
const NO_HISTORY: FileHistory = new Map();

/**
 * Damages the disk of one member while it is down and restarts it. The member either recovers or refuses the disk,
 * which is then replaced by an empty one. In both cases the cluster must recover with all acknowledged writes.
 */
export async function damagedMembers(scenario: Scenario, seed: number, count: number, tally: Tally): Promise<void> {
  const files = await withCluster(scenario, seed, (run) => filesAfter(scenario, run));
  const prng = new Prng(`${seed}/members/${scenario.name}`);
  const lost = fileDamages(files, NO_HISTORY).filter(({ kind }) => kind === 'delete' || kind === 'truncate');
  for (let number = 0; number < count; number++) {
    // Flips are mostly where something was written: the rest of a segment is zeros.
    const damage = number % 4 === 0 ? prng.pick(lost) : drawFlip(files, number % 4 === 1 ? 600 : 6_000, prng);
    await damagedMember(scenario, seed, damage, tally);
  }
}

/** Tests one damage. */
export async function damagedMember(scenario: Scenario, seed: number, damage: Damage, tally: Tally): Promise<void> {
  const replay = `--only flips --scenario ${scenario.name} --seed ${seed} --damage ${nameOfDamage(damage)}`;
  const test = async (run: CrashCluster): Promise<FlipOutcome> => {
    await applyDamage(await filesAfter(scenario, run), damage, NO_HISTORY);
    return restartVictim(run, 0);
  };
  await tally.flip(`${damage.kind} in a cluster`, replay, () =>
    withCluster(scenario, seed, test, { tolerated: 'refusal' }),
  );
}

/**
 * Replaces the whole folder of one member by an earlier copy while the member is down, and restarts it. A folder on its
 * own cannot tell that it is an old copy, but the leader knows what the replica had acknowledged. Either the member
 * stops and is replaced, or nothing acknowledged is missing and it continues. In both cases the cluster must recover.
 */
export async function rolledBackMembers(scenario: Scenario, seed: number, count: number, tally: Tally): Promise<void> {
  const calls = (await stepsOf(scenario, seed)).filter(({ computer, kind }) => computer === VICTIM && kind === 'call');
  for (let at = 0; at < count; at++) {
    await rolledBackMember(scenario, seed, Math.floor((at * calls.length) / count) + 1, tally);
  }
}

/** Tests the copy from the member's n-th storage call. */
export async function rolledBackMember(scenario: Scenario, seed: number, number: number, tally: Tally): Promise<void> {
  const replay = `--only flips --scenario ${scenario.name} --seed ${seed} --damage rollback:${number}`;
  const test = async (run: CrashCluster): Promise<FlipOutcome> => {
    let copy: MemoryFiles | undefined;
    const { disk } = run.cluster.node(VICTIM);
    const stop = watchSteps(run, (step) => {
      if (step.computer === VICTIM && step.kind === 'call' && step.number === number) copy = disk.files.fork('all');
    });
    await filesAfter(scenario, run);
    stop();
    if (copy === undefined) throw new RangeError(`${VICTIM} has no step ${number}`);
    disk.replaceBy(copy);
    return restartVictim(run, 3_000);
  };
  // Invariants that remember the earlier data of this disk would rightly report a violation at once.
  await tally.flip('earlier copy of a whole folder in a cluster', replay, () =>
    withCluster(scenario, seed, test, { tolerated: 'refusal', isContinued: true }),
  );
}

/** Runs the body of a scenario, kills the member, and returns its files. */
async function filesAfter(scenario: Scenario, run: CrashCluster): Promise<MemoryFiles> {
  await scenario.body(run);
  const victim = run.cluster.node(VICTIM);
  victim.kill();
  return victim.disk.files;
}

/**
 * Starts the member on its damaged disk, writes after `idleMs`, and checks the cluster. As an operator would, it
 * replaces the computer once one of its groups has stopped.
 */
async function restartVictim(run: CrashCluster, idleMs: number): Promise<FlipOutcome> {
  const { cluster } = run;
  let outcome: FlipOutcome = 'same';
  cluster.node(VICTIM).disk.isDamaged = true;
  run.onEvent = (computer, text) => {
    if (computer !== VICTIM || outcome === 'refused') return;
    const hasStopped = text.startsWith('group-stopped');
    if (hasStopped || text === 'lifecycle.changed failed') outcome = 'refused';
    if (hasStopped) cluster.director.setTimer(1_000, () => cluster.operator.replace(VICTIM));
  };
  run.start(VICTIM);
  if (idleMs > 0) await run.world.advance(idleMs);
  await run.write(2, 2);
  await run.check({ mayRejoin: true });
  return outcome;
}

function drawFlip(files: MemoryFiles, withinBytes: number, prng: Prng): Damage {
  const path = prng.pick(files.paths());
  const length = Math.min(files.peek(path)?.length ?? 1, withinBytes);
  return { kind: 'flip', path, at: prng.integer(0, length), mask: 1 << prng.integer(0, 8) };
}
