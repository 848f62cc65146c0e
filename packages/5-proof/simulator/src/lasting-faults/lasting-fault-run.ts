import type { GroupStatus } from '@flotilla/cluster';
import { METADATA_GROUP } from '@flotilla/routing';
import { defineInvariant } from '../invariants/define-invariant.js';
import { violated } from '../invariants/invariant.js';
import { INVARIANTS } from '../invariants/invariants.js';
import { whyMisplaced } from '../liveness/placement.js';
import { unrest } from '../liveness/rest.js';
import type { Violation } from '../run/run-checker.js';
import { RunDriver, type Wait } from '../run/run-driver.js';
import { diskSubject, memoryLedgerSubject } from '../subjects/disk-subject.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import { BrokenMachines, InjectedFailure } from './broken-machines.js';
import type { LastingFaultKind, LastingFaultPlan } from './lasting-fault-plan.js';
import { LastingFaults, SPLIT_BYTES } from './lasting-faults.js';
import { RebuildSwitch } from './rebuild-switch.js';
import { keysToProbe, type ProbedKey, unservedKeys } from './served-keys.js';

/** The result of a run. */
export interface LastingFaultResult {
  readonly violation: Violation | undefined;
  /** The time from the last fault until the groups had all their voters, in virtual ms. */
  readonly healedMs: number;
  /** The groups that had lost their majority. */
  readonly lostGroups: number;
}

const REPLICATION_FACTOR = 3;
const REPLACE_DEAD_AFTER_MS = 30_000;
/** After the last fault, each group that has a majority gets all its voters back within this time. */
const HEAL_MS = REPLACE_DEAD_AFTER_MS + 180_000;
/** A copy to a server that cannot take it fails only after minutes, so the healing may take this much longer. */
const FAILED_COPY_MS = 240_000;
/** Balance may take this much longer, and the start and the end of a run too. */
const SETTLE: Wait = { withinMs: 600_000, otherwise: 'stuck' };
/** The cluster is at rest if nothing has moved for this long, which is two sweeps. */
const REST_MS = 21_000;
/** Then nothing may move for this long. */
const STILL_MS = 60_000;
/** A broken machine shows only when it gets a command. */
const TOUCH_MS = 20_000;
const SLOW_DISK_MS = 400;
/** The size of each group before the faults. */
const GROUP_BYTES = 60_000;
/** Stopped replicas are reopened within this time after their machines were mended. */
const REOPEN_MS = 45_000;
const POLL_MS = 500;
const COMPACTION_ENTRIES = 10;

type Moment = 'with the faults' | 'after the faults';

/** Only the machines that were broken on purpose stop. */
const onlyBrokenReplicasStop = defineInvariant('groups-keep-running', ({ onReplica, fail }) => {
  onReplica('group-stopped', (replica, { error }) => {
    if (!(error instanceof InjectedFailure)) fail(`${replica.toString()} stopped: ${error.stack ?? error.message}`);
  });
});

/**
 * Runs a large cluster in which servers and replicas stay broken. Each group that keeps a majority must get all its
 * voters back in time, a slow server must lead nothing, and then nothing may move. At last the machines are mended
 * without a restart: then every group must run again, and have each acknowledged command once.
 *
 * A repair does no harm: a key that is not served, with the faults or after them, must not be served either by a second
 * run without moves, splits and rebuilds.
 */
export class LastingFaultRun {
  readonly #plan: LastingFaultPlan;
  readonly #machines = new BrokenMachines();
  readonly #rebuilds = new RebuildSwitch();
  readonly #driver: RunDriver;
  readonly #cluster: SimulatedCluster;
  readonly #faults: LastingFaults;
  #keys: readonly ProbedKey[] = [];
  #touchedAtMs = -Infinity;
  #movedAtMs = 0;

  constructor(plan: LastingFaultPlan) {
    const subject = plan.state === 'memory' ? memoryLedgerSubject() : diskSubject();
    const noticeMoves = defineInvariant('moves', ({ on }) => {
      on('cluster-event', ({ event: { name } }) => {
        if (name === 'rebalancer.move' || name === 'conf_change.applied') this.#movedAtMs = this.#driver.world.now();
      });
    });
    this.#plan = plan;
    this.#driver = new RunDriver({
      seed: plan.seed,
      cluster: {
        nodes: plan.nodes,
        config: {
          numGroups: plan.groups,
          // Half the usual rate of ticks saves processor time.
          tickMs: 100,
          heartbeatMs: 100,
          electionTimeoutMs: 1_000,
          replaceDeadAfterMs: REPLACE_DEAD_AFTER_MS,
          rebalanceIntervalMs: 10_000,
          rebalanceMovesMax: plan.movesMax,
          splitBytes: plan.state === 'memory' ? SPLIT_BYTES : 0,
          compaction: { entries: COMPACTION_ENTRIES },
        },
        segmentBytes: 32_768,
        latency: 1,
        diskLatencyMs: undefined,
        slowDiskMs: (name) => (this.#faults.slow.has(name) ? SLOW_DISK_MS : 0),
        clock: () => ({}),
      },
      subject: {
        ...subject,
        application: { ...this.#rebuilds.wrap(this.#machines.wrap(subject.application)), measuresDisks: true },
      },
      workload: { clients: 2, pauseMs: 1_000, keys: 0, valueBytes: 0 },
      invariants: [
        ...INVARIANTS().filter(({ name }) => name !== 'groups-keep-running'),
        ...(subject.invariants?.() ?? []),
        onlyBrokenReplicasStop(),
        noticeMoves(),
      ],
    });
    this.#cluster = this.#driver.cluster;
    this.#faults = new LastingFaults(this.#cluster, this.#machines, plan.seed);
  }

  /** Call once. Never rejects. */
  async run(): Promise<LastingFaultResult> {
    const driver = this.#driver;
    const result = { healedMs: 0, lostGroups: 0 };
    await driver.run(async () => {
      await this.#start();
      await this.#injectFaults();
      const lastFaultMs = driver.world.now();
      const kept = this.#cluster.groups.filter((group) => this.#hasMajority(group));
      result.lostGroups = this.#cluster.groups.length - kept.length;
      const whyNot = await this.#heal(kept);
      result.healedMs = driver.world.now() - lastFaultMs;
      const keys = this.#keys.filter(({ group }) => kept.includes(group));
      await this.#checkNoHarm(keys, 'with the faults', result.healedMs);
      if (whyNot !== undefined) violated('liveness', `${result.healedMs} virtual ms after the last fault: ${whyNot}`);
      // A copy that has failed is tried again from time to time.
      if (!this.#has('tight-disks', 'cramped-server', 'cramped-newcomer')) await this.#checkStillness(kept);
      await this.#mend();
      await this.#checkNoHarm(this.#keys, 'after the faults', 0);
      await driver.until(() => this.#unrest(), SETTLE);
      await driver.finishClients(SETTLE);
    });
    return { violation: driver.checker.violation, ...result };
  }

  async #start(): Promise<void> {
    const [driver, cluster] = [this.#driver, this.#cluster];
    cluster.background('start', cluster.start());
    await driver.until(() => this.#unrest() ?? whyMisplaced(cluster, REPLICATION_FACTOR), SETTLE);
    const groups = cluster.groups.slice(1);
    await driver.settle('data', Promise.all(groups.map((group) => this.#faults.append(group, GROUP_BYTES))), SETTLE);
    // The logs are compacted, so that each new replica needs a snapshot.
    for (let round = 0; round < 2 * COMPACTION_ENTRIES; round++)
      await driver.settle('data', Promise.all(groups.map((group) => this.#faults.append(group, 0))), SETTLE);
    const routing = cluster.readyNode()?.routing();
    this.#keys = routing === undefined ? [] : keysToProbe(routing);
    await driver.settle('clients', driver.workload.start(), SETTLE);
  }

  async #injectFaults(): Promise<void> {
    for (const fault of this.#plan.faults) {
      await this.#driver.advance(fault.afterMs);
      this.#faults.inject(fault);
      await this.#driver.advance(POLL_MS);
      this.#touch();
    }
  }

  #has(...kinds: LastingFaultKind[]): boolean {
    return this.#plan.faults.some(({ kind }) => kinds.includes(kind));
  }

  /** Waits until the groups have healed, and resolves to the reason if they do not in time. */
  async #heal(groups: readonly number[]): Promise<string | undefined> {
    const { world } = this.#driver;
    const endMs = world.now() + HEAL_MS + (this.#has('cramped-server', 'cramped-newcomer') ? FAILED_COPY_MS : 0);
    // Tight disks allow no healing, but a repair that tries it gets all the time to fill them.
    while (world.now() < endMs && (this.#whyNotHealed(groups) !== undefined || this.#has('tight-disks')))
      await this.#driver.advance(POLL_MS);
    return this.#whyNotHealed(groups);
  }

  /** @param faultsMs How long the faults last in the second run, after the last has begun */
  async #checkNoHarm(keys: readonly ProbedKey[], moment: Moment, faultsMs: number): Promise<void> {
    const unserved = await this.#unserved(keys, moment);
    if (unserved.length === 0) return;
    const control = new LastingFaultRun(this.#plan);
    const inBoth = await control.#unservedWithoutRepairs(unserved, moment, faultsMs);
    const { violation } = control.#driver.checker;
    if (violation !== undefined) violated(violation.invariant, `without repairs: ${violation.message}`);
    const harmed = unserved.find((key) => !inBoth.includes(key));
    if (harmed === undefined) return;
    violated('repairs-do-no-harm', `${moment}, ${harmed.key} of group ${harmed.group} is served only without repairs`);
  }

  /** Until the first fault, this run is the same as the one with repairs. */
  async #unservedWithoutRepairs(keys: readonly ProbedKey[], moment: Moment, faultsMs: number): Promise<ProbedKey[]> {
    const driver = this.#driver;
    let unserved: ProbedKey[] = [];
    await driver.run(async () => {
      await this.#start();
      await driver.settle('the pause', Promise.resolve(this.#cluster.readyNode()?.pauseMoves()), SETTLE);
      this.#rebuilds.isOn = false;
      await this.#injectFaults();
      for (let left = faultsMs; left > 0; left -= TOUCH_MS) {
        await driver.advance(Math.min(left, TOUCH_MS));
        this.#touch();
      }
      if (moment === 'after the faults') await this.#mend();
      unserved = await this.#unserved(keys, moment);
    });
    return unserved;
  }

  async #unserved(keys: readonly ProbedKey[], moment: Moment): Promise<ProbedKey[]> {
    const { slow, flapping } = this.#faults;
    const steady = [...this.#cluster.nodes.values()].filter(({ name }) => !slow.has(name) && !flapping.has(name));
    const nodes = steady.flatMap(({ running }) => (running?.lifecycle.phase === 'ready' ? running : []));
    const probe = unservedKeys(nodes, keys, moment);
    await this.#driver.settle('a probe of all groups', probe, SETTLE);
    return probe;
  }

  /** Gives every group a command. */
  #touch(): void {
    this.#touchedAtMs = this.#driver.world.now();
    for (const group of this.#cluster.groups.slice(1))
      this.#cluster.background('a command', this.#faults.append(group, 0));
  }

  /** Whether most of a group's voters can work, also in each half of a joint configuration. */
  #hasMajority(group: number): boolean {
    const { voters = [], votersOutgoing = [] } = this.#driver.checker.observed.groups.get(group)?.configuration ?? {};
    const canWork = (id: number): boolean => {
      const computer = this.#cluster.computerOf(id);
      if (computer === undefined || this.#faults.flapping.has(computer)) return false;
      // A cramped server cannot help to rebuild another replica.
      return (
        group === METADATA_GROUP || !(this.#machines.isHopeless(computer, group) || this.#faults.cramped.has(computer))
      );
    };
    // The child of a group that has stopped before its fork has no voters yet.
    if (voters.length === 0) return false;
    return [voters, votersOutgoing].every((half) => half.length === 0 || 2 * half.filter(canWork).length > half.length);
  }

  #whyNotHealed(groups: readonly number[]): string | undefined {
    if (this.#driver.world.now() >= this.#touchedAtMs + TOUCH_MS) this.#touch();
    // No server has room for another replica.
    if (this.#has('tight-disks')) return undefined;
    for (const group of groups) {
      const leader = this.#cluster.leader(group);
      const status = leader?.running?.groupStatus(group);
      if (leader === undefined || status === undefined) return `group ${group} has no leader`;
      if (this.#faults.slow.has(leader.name)) return `the slow server ${leader.name} leads group ${group}`;
      const why = this.#whyIncomplete(status);
      if (why !== undefined) return `group ${group} ${why}`;
    }
    return undefined;
  }

  #whyIncomplete({ group, members }: GroupStatus): string | undefined {
    if (members.length < REPLICATION_FACTOR) return `has ${members.length} voters`;
    for (const id of members) {
      const computer = this.#cluster.computerOf(id);
      const node = computer === undefined ? undefined : this.#cluster.node(computer).running;
      if (computer === undefined || node === undefined) return `counts on the dead node ${id}`;
      if (this.#faults.full.has(computer)) return `counts on ${computer}, whose disk is full`;
      if (group !== METADATA_GROUP && this.#faults.flapping.has(computer)) return `counts on ${computer}, which flaps`;
      const isStopped = node.groupStatuses().some((status) => status.group === group && status.stopped !== undefined);
      if (isStopped || (group !== METADATA_GROUP && this.#machines.isHopeless(computer, group)))
        return `counts on the broken replica on ${computer}`;
      if (group !== METADATA_GROUP && node.topology().nodes.get(id)?.state === 'draining')
        return `still has a replica on ${computer}, which leaves`;
    }
    return undefined;
  }

  async #checkStillness(groups: readonly number[]): Promise<void> {
    const driver = this.#driver;
    const isMoving = (): boolean => driver.world.now() < this.#movedAtMs + REST_MS;
    await driver.until(() => this.#whyNotHealed(groups) ?? (isMoving() ? 'replicas keep moving' : undefined), SETTLE);
    const restedAtMs = this.#movedAtMs;
    await driver.advance(STILL_MS);
    if (this.#movedAtMs > restedAtMs) violated('healing', `a replica moved at ${this.#movedAtMs} ms, after a rest`);
    const why = this.#whyNotHealed(groups);
    if (why !== undefined) violated('healing', `after it had healed, ${why}`);
  }

  async #mend(): Promise<void> {
    const driver = this.#driver;
    await driver.settle('outcomes of all calls', driver.workload.stop(), SETTLE);
    this.#faults.mend();
    for (const node of this.#cluster.nodes.values()) if (!node.isUp) this.#cluster.background('restart', node.start());
    await driver.advance(REOPEN_MS);
  }

  #unrest(): string | undefined {
    return unrest(this.#cluster, [...this.#cluster.nodes.values()]);
  }
}
