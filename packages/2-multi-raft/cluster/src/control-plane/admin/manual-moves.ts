import { sum } from '@flotilla/bytes/internal';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { aborted, invalidArgument, notReady, reasonOf, shutdown, toFlotillaError } from '@flotilla/errors/internal';
import { groupOfVshard, METADATA_GROUP, type RoutingTable, type Split, VSHARD_COUNT } from '@flotilla/routing';
import { leavingHalf, planMigration, vshardCounts, vshardsOfGroup } from '@flotilla/routing/internal';
import type { MetadataAuthority } from '../control/metadata-group.js';
import { type MetadataView, sameVersions } from '../metadata/metadata-view.js';
import { isStalePlan } from '../metadata/metadata-changes.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { checkSplit, isAtRest, type Leaving, splitEntry, targetOf } from '../metadata/split-changes.js';
import { type LeaderFinder, throughLeader } from '../control/through-leader.js';
import type { ReplicaCommands } from '../placement/replica-commands.js';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import { cannotFork } from '../../host/split/group-splits.js';
import { waitUntil } from '../../host/async/waits.js';
import { inputOfLoads, withShare } from '../rebalancer/node-facts.js';
import { type NodeLoad, totalsOn } from '../rebalancer/node-load.js';
import { type LoadProvider, placementEntry } from '../rebalancer/rebalancer-parts.js';
import { needsCopies, runningReplica } from '../rebalancer/split-plan.js';
import { isReplicated, replicationFactorEntry } from '../rebalancer/replication-factor.js';
import type { SplitPreparation } from '../split/split-preparation.js';
import type { VshardSizes } from '../rebalancer/vshard-sizes.js';

/** Options for `split`. */
export interface SplitOptions extends WaitOptions {
  /** The vShards that leave (default: half of the group's). */
  readonly vshards?: readonly number[] | undefined;
}

/** A split that has ended. */
export interface SplitResult extends Split {
  readonly group: number;
}

/** Where a vShard lives after `migrate`. */
export interface MigrationResult {
  readonly vshard: number;
  /** The group that owns this vShard and no other. */
  readonly group: number;
  readonly voters: readonly number[];
  /** Set if the data moved but the leadership did not. */
  readonly remark?: string;
}

/** Options for `setReplicationFactor`. */
export interface ReplicationFactorOptions extends WaitOptions {
  /** Resolve only when every group has its new number of voters (default false). */
  readonly wait?: boolean;
}

export interface ManualMovesOptions {
  readonly view: MetadataView;
  readonly metadata: MetadataAuthority;
  readonly preparation: Pick<SplitPreparation, 'run'>;
  readonly loads: LoadProvider;
  readonly sizes: Pick<VshardSizes, 'of'>;
  readonly leaders: LeaderFinder;
  readonly commands: Pick<ReplicaCommands, 'transferLeadership'>;
  /** Aborts when this node stops. */
  readonly stopping: AbortSignal;
}

/**
 * Transfers, splits, migrations and changes of the replication factor that an operator asks for, on any node. Group 0
 * refuses a plan that was made from stale metadata.
 */
export class ManualMoves {
  readonly #options: ManualMovesOptions;

  constructor(options: ManualMovesOptions) {
    this.#options = options;
  }

  /** Transfers the leadership of a group, through its present leader. */
  transfer(group: number, to: number, wait: WaitOptions): Promise<void> {
    const { leaders, commands } = this.#options;
    return throughLeader(leaders, group, (leader) => commands.transferLeadership(leader, group, to, wait));
  }

  async split(group: number, { vshards: wanted, ...options }: SplitOptions): Promise<SplitResult> {
    const { state } = this.#options.view;
    const vshards = wanted === undefined ? leavingHalf(vshardsOfGroup(state.routing, group), []) : sorted(wanted);
    return { group, child: await this.#split(group, { vshards }, options), vshards };
  }

  /** Gives a keyspace a group of its own, and resolves to that. @param groupIn Finds its present group */
  async isolate(keyspace: number, groupIn: (routing: RoutingTable) => number, options: WaitOptions): Promise<number> {
    const { view } = this.#options;
    await this.#until(options, (now) => isAtRest(now, groupIn(now.routing)));
    const { routing } = view.state;
    const group = groupIn(routing);
    const isAlone = routing.keyspaces?.some(({ child, from, to }) => child === group && to - from === 1) === true;
    return isAlone
      ? group
      : this.#split(group, { vshards: [], keyspaces: { from: keyspace, to: keyspace + 1 } }, options);
  }

  /** Resolves to the child. */
  async #split(group: number, leaving: Leaving, wait: WaitOptions): Promise<number> {
    const { view, metadata } = this.#options;
    checkSplit(view.state, group, leaving);
    const loads = await this.#options.loads.read();
    this.#checkVoters(group, loads);
    if (needsCopies(loads, group, leaving)) await this.#prepare(group, leaving, wait);
    const { node: child, index } = await metadata.propose(splitEntry(group, leaving), wait);
    await this.#until(wait, (now) => now.index >= index && !now.splits.some((split) => split.child === child));
    return child;
  }

  async #prepare(group: number, { vshards }: Leaving, { signal }: WaitOptions): Promise<void> {
    try {
      await this.#options.preparation.run(group, vshards, () => signal?.aborted !== true);
    } catch (cause) {
      // As in memory. A client would take a full disk for that of the node it has asked, and try the others.
      throw isFlotillaError(cause, 'StorageFull') ? invalidArgument('group', cause.message, { cause }) : cause;
    }
  }

  /** A split cannot be cancelled, so it begins only if a quorum is there to carry it out. */
  #checkVoters(group: number, loads: readonly NodeLoad[]): void {
    const voters = this.#options.view.state.routing.groups.get(group)?.voters ?? [];
    const replicas = voters.flatMap((node) => runningReplica(loads, node, group) ?? []);
    if (replicas.some((replica) => replica.canFork !== true)) throw cannotFork();
    const full = voters.find((node) => totalsOn(loads, node, group)?.isShortOfMemory === true);
    if (full !== undefined) {
      const why = `node ${full} lacks memory or disk space for a second copy. Add servers, or delete keys`;
      throw invalidArgument('group', `group ${group} cannot be split: ${why}`);
    }
    if (replicas.length * 2 > voters.length) return;
    throw notReady(
      `group ${group} cannot be split now: ${replicas.length} of ${voters.length} voters are reachable and run`,
    );
  }

  /** Moves a vShard to a node, then its leadership. */
  async migrate(vshard: number, node: number, options: WaitOptions): Promise<MigrationResult> {
    const result = await this.#moveData(vshard, node, options);
    // The data has moved even if this fails, as it may during an election.
    return this.transfer(result.group, node, options).then(
      () => result,
      (error: unknown) => ({ ...result, remark: `the leadership did not move: ${toFlotillaError(error).message}` }),
    );
  }

  /** Each round starts from the present state, since the rebalancer may move the same group. */
  async #moveData(vshard: number, node: number, options: WaitOptions): Promise<MigrationResult> {
    checkVshard(vshard);
    const done: string[] = [];
    try {
      for (;;) {
        const result = await this.#migrationStep(vshard, node, options, done);
        if (result !== undefined) return result;
      }
    } catch (error) {
      throw done.length === 0 ? error : partlyDone(done, toFlotillaError(error));
    }
  }

  /** Takes the next step, and adds it to `done`. Resolves to the result if none is left. */
  async #migrationStep(
    vshard: number,
    node: number,
    options: WaitOptions,
    done: string[],
  ): Promise<MigrationResult | undefined> {
    const { view, leaders } = this.#options;
    const loads = await this.#options.loads.read();
    const { state } = view;
    checkTargetNode(state, loads, node);
    const group = groupOfVshard(state.routing, vshard) ?? METADATA_GROUP;
    const owned = vshardCounts(state.routing).get(group) ?? 1;
    const isThere = targetOf(state, group).voters.includes(node);
    const input = { ...inputOfLoads(state, loads), leaders: new Map([[group, leaders.leaderOf(group) ?? 0]]) };
    if (!isAtRest(state, group)) {
      await this.#until(options, (now) => isAtRest(now, group));
      // The rebalancer has given this move up, and would give up the next one too.
      if (isThere && done.length > 0 && !targetOf(view.state, group).voters.includes(node))
        throw aborted('the move was cancelled: "flotilla status" says why', { outcome: 'definite' });
    } else if (owned > 1) {
      // The split cannot be undone, so the move after it must be possible.
      if (!isThere)
        planMigration(withShare(input, group, await this.#shareOf(vshard, group, owned, loads)), group, node);
      const { child } = await this.split(group, { ...options, vshards: [vshard] });
      done.push(`vShard ${vshard} was split off into group ${child}`);
    } else if (!isThere) {
      const entry = placementEntry([planMigration(input, group, node)], state);
      if (await this.#propose(entry, state, options)) done.push(`group ${group} began to move to node ${node}`);
    } else {
      return { vshard, group, voters: state.routing.groups.get(group)?.voters ?? [] };
    }
    return undefined;
  }

  /** The part of a group's bytes that one of its `owned` vShards holds, from 0 to 1. */
  async #shareOf(vshard: number, group: number, owned: number, loads: readonly NodeLoad[]): Promise<number> {
    const sizes = await this.#options.sizes.of(group, loads);
    if (sizes === undefined) return 1 / owned;
    const total = sum(sizes);
    return (sizes[vshard] ?? 0) / Math.max(1, total);
  }

  async setReplicationFactor(
    factor: number,
    { wait: waits = false, ...wait }: ReplicationFactorOptions,
  ): Promise<void> {
    const { view, loads } = this.#options;
    for (let isSet = false; !isSet;) {
      const found = await loads.read();
      isSet = await this.#propose(replicationFactorEntry(view.state, found, factor), view.state, wait);
    }
    if (!waits) return;
    await this.#until(wait, (now) => now.replicationFactor !== factor || isReplicated(now));
    const now = view.state.replicationFactor;
    if (now === factor) return;
    const message = `the replication factor was set to ${factor}, and then changed to ${now} by another request`;
    throw aborted(message, { outcome: 'unknown' });
  }

  /** Resolves when this node knows of the change too, so that its next operation goes by it. */
  async pause(isPaused: boolean, wait: WaitOptions): Promise<void> {
    const { metadata } = this.#options;
    const { index } = await metadata.propose({ kind: 'pause', isPaused }, wait);
    await this.#until(wait, (now) => now.index >= index);
  }

  /** Commits an entry planned from `state`, and waits for newer metadata. Returns false if the plan was stale. */
  async #propose(entry: MetadataEntry, state: MetadataState, wait: WaitOptions): Promise<boolean> {
    let isApplied = true;
    try {
      await this.#options.metadata.propose(entry, wait);
    } catch (error) {
      if (!isStalePlan(error)) throw error;
      isApplied = false;
    }
    await this.#until(wait, (now) => !sameVersions(now, state));
    return isApplied;
  }

  async #until({ signal }: WaitOptions, isDone: (state: MetadataState) => boolean): Promise<void> {
    const { view, stopping } = this.#options;
    await waitUntil({
      watch: (listener) => view.watch(listener),
      check: () => isDone(view.state) || undefined,
      signal: signal === undefined ? stopping : AbortSignal.any([signal, stopping]),
      aborted: () => {
        const [error, why] = stopping.aborted ? [shutdown, 'the node stops'] : [aborted, 'aborted by the caller'];
        return error(`${why}; a split or move that has begun goes on`, { outcome: 'unknown' });
      },
    });
  }
}

/** Completed steps are not undone, so the failure is not definite. */
function partlyDone(done: readonly string[], error: FlotillaError): FlotillaError {
  const reason = reasonOf(error);
  const message = `${done.join(', and ')}, but then: ${reason}. Repeat the migration to finish it`;
  return new FlotillaError(error.code, { message, details: error.details, outcome: 'unknown', cause: error });
}

function sorted(vshards: readonly number[]): number[] {
  if (!Array.isArray(vshards)) throw invalidArgument('vshards', `vshards must be an array, got ${typeof vshards}`);
  for (const vshard of vshards) checkVshard(vshard);
  return [...new Set<number>(vshards)].sort((a, b) => a - b);
}

function checkVshard(vshard: number): void {
  if (Number.isInteger(vshard) && vshard >= 0 && vshard < VSHARD_COUNT) return;
  throw invalidArgument('vshard', `a vShard must be an integer from 0 to ${VSHARD_COUNT - 1}, got ${String(vshard)}`);
}

function checkTargetNode({ topology }: MetadataState, loads: readonly NodeLoad[], node: number): void {
  const info = topology.nodes.get(node);
  if (info?.state !== 'active' || !info.voter || info.addresses.length === 0) {
    throw invalidArgument(
      'node',
      `node must be an active member that can vote and has an address, got ${String(node)}`,
    );
  }
  if (!loads.some((load) => load.node === node)) throw notReady(`node ${node} is not reachable`);
}
