import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  groupOfVshard,
  groupsOfNode,
  leavingHalf,
  METADATA_GROUP,
  type Split,
  VSHARD_COUNT,
  vshardCounts,
  vshardsOfGroup,
} from '@flotilla/routing';
import type { MetadataAuthority } from '../membership/metadata-group.js';
import { checkLevel } from '../metadata/cluster-level.js';
import { type ClusterView, sameKnowledge } from '../metadata/cluster-view.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { checkSplit, isAtRest, targetOf } from '../metadata/split-changes.js';
import type { LeaderFinder } from '../metadata/through-leader.js';
import type { WaitOptions } from '../multi-raft/hosted-groups.js';
import { badRequest, notReady } from '../refusals.js';
import { cannotFork } from '../session/session-state-machine.js';
import { untilSeen } from '../until-seen.js';
import type { LoadProvider } from './load-provider.js';
import { placementEntry } from './move-dispatcher.js';
import { type NodeLoad, totalsOn } from './node-load.js';
import { checkRebalanceLevel } from './rebalancer-loop.js';
import { isReplicated, REPLICATION_FACTOR_LEVEL, replicationFactorEntry } from './replication-factor.js';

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
}

/** Options for `setReplicationFactor`. */
export interface ReplicationFactorOptions extends WaitOptions {
  /** Resolve only when every group has its new number of voters (default false). */
  readonly wait?: boolean;
}

/** Options for `ManualMoves`. */
export interface ManualMovesOptions {
  readonly view: ClusterView;
  readonly metadata: MetadataAuthority;
  readonly loads: LoadProvider;
  readonly leaders: Pick<LeaderFinder, 'leaderOf'>;
  /** Aborts when this node stops. */
  readonly stopping: AbortSignal;
}

/**
 * Splits, migrations and changes of the replication factor that an operator asks for, on any node. Group 0 refuses what
 * was decided on a stale view.
 */
export class ManualMoves {
  readonly #options: ManualMovesOptions;

  constructor(options: ManualMovesOptions) {
    this.#options = options;
  }

  async split(group: number, { vshards: wanted, ...wait }: SplitOptions): Promise<SplitResult> {
    const { view, metadata } = this.#options;
    const { state } = view;
    checkRebalanceLevel(state);
    const vshards = wanted === undefined ? leavingHalf(vshardsOfGroup(state.routing, group), []) : sorted(wanted);
    checkSplit(state, group, vshards);
    await this.#checkVoters(group);
    const { node: child, index } = await metadata.propose({ kind: 'split-begin', parent: group, vshards }, wait);
    await this.#until(wait, (now) => now.index >= index && !now.splits.some((split) => split.child === child));
    return { group, child, vshards };
  }

  /** A split cannot be cancelled, so it begins only if a quorum is there to carry it out. */
  async #checkVoters(group: number): Promise<void> {
    const loads = await this.#options.loads.read();
    const voters = this.#options.view.state.routing.groups.get(group)?.voters ?? [];
    const replicas = voters.flatMap((node) => totalsOn(loads, node, group) ?? []);
    if (replicas.some((replica) => replica.canFork !== true)) throw cannotFork();
    const full = voters.find((node) => totalsOn(loads, node, group)?.isShortOfMemory === true);
    if (full !== undefined) {
      const why = `node ${full} has no memory for a second copy of it. Add servers or memory, or delete keys`;
      throw badRequest('group', `group ${group} cannot be split: ${why}`);
    }
    if (replicas.length * 2 > voters.length) return;
    throw notReady(`group ${group} cannot be split now: ${replicas.length} of ${voters.length} voters reachable`);
  }

  /** Each round starts from the present state, since the rebalancer may move the same group. */
  async migrate(vshard: number, node: number, wait: WaitOptions): Promise<MigrationResult> {
    const { view, loads } = this.#options;
    checkRebalanceLevel(view.state);
    checkVshard(vshard);
    for (;;) {
      const found = await loads.read();
      const { state } = view;
      checkHome(state, found, node);
      const group = groupOfVshard(state.routing, vshard) ?? METADATA_GROUP;
      if (!isAtRest(state, group)) await this.#until(wait, (now) => isAtRest(now, group));
      else if (vshardCounts(state.routing).get(group) !== 1) await this.split(group, { ...wait, vshards: [vshard] });
      else if (!targetOf(state, group).voters.includes(node)) await this.#move(state, found, { group, to: node }, wait);
      else return { vshard, group, voters: state.routing.groups.get(group)?.voters ?? [] };
    }
  }

  async #move(
    state: MetadataState,
    loads: readonly NodeLoad[],
    { group, to }: { readonly group: number; readonly to: number },
    wait: WaitOptions,
  ): Promise<void> {
    const from = this.#leavingVoter(state, loads, group, to);
    await this.#propose(placementEntry([{ group, from, to }], state), state, wait);
  }

  async setReplicationFactor(
    factor: number,
    { wait: waits = false, ...wait }: ReplicationFactorOptions,
  ): Promise<void> {
    const { view, loads } = this.#options;
    checkLevel(view.state, REPLICATION_FACTOR_LEVEL, 'a change of the replication factor');
    for (let isSet = false; !isSet;) {
      const found = await loads.read();
      isSet = await this.#propose(replicationFactorEntry(view.state, found, factor), view.state, wait);
    }
    if (!waits) return;
    await this.#until(wait, (now) => now.replicationFactor !== factor || isReplicated(now));
    const now = view.state.replicationFactor;
    if (now === factor) return;
    const message = `the replication factor was set to ${factor}, and then changed to ${now} by another request`;
    throw new FlotillaError('Aborted', { message, details: {}, outcome: 'definite' });
  }

  /** Commits what was planned from `state`, and waits until this node knows more. False: the plan was stale. */
  async #propose(entry: MetadataEntry, state: MetadataState, wait: WaitOptions): Promise<boolean> {
    let isApplied = true;
    try {
      await this.#options.metadata.propose(entry, wait);
    } catch (error) {
      const isStale = isFlotillaError(error, 'InvalidArgument') && error.details.argument.endsWith('Version');
      if (!isStale) throw error;
      isApplied = false;
    }
    await this.#until(wait, (now) => !sameKnowledge(now, state));
    return isApplied;
  }

  /** The voter that makes room: one that is away, else one in the same failure domain, else the fullest follower. */
  #leavingVoter(state: MetadataState, loads: readonly NodeLoad[], group: number, to: number): number | undefined {
    const domains = new Map(loads.map(({ node, labels }) => [node, labels.join(',')]));
    const leader = this.#options.leaders.leaderOf(group);
    const held = (node: number): number => groupsOfNode(state.routing, node).length;
    const voters = targetOf(state, group).voters.toSorted((a, b) => held(b) - held(a));
    return (
      voters.find((node) => !domains.has(node)) ??
      voters.find((node) => domains.get(node) !== '' && domains.get(node) === domains.get(to)) ??
      voters.find((node) => node !== leader) ??
      leader
    );
  }

  async #until({ signal }: WaitOptions, isDone: (state: MetadataState) => boolean): Promise<void> {
    const { view, stopping } = this.#options;
    await untilSeen({
      watch: (listener) => view.watch(listener),
      look: () => isDone(view.state) || undefined,
      signal: signal === undefined ? stopping : AbortSignal.any([signal, stopping]),
      aborted: () =>
        new FlotillaError(stopping.aborted ? 'Shutdown' : 'Aborted', {
          message: `${stopping.aborted ? 'the node stops' : 'aborted by the caller'}; a split or move that has begun goes on`,
          details: {},
          outcome: 'unknown',
        }),
    });
  }
}

function sorted(vshards: readonly number[]): number[] {
  if (!Array.isArray(vshards)) throw badRequest('vshards', `vshards must be an array, got ${typeof vshards}`);
  for (const vshard of vshards) checkVshard(vshard);
  return [...new Set<number>(vshards)].sort((a, b) => a - b);
}

function checkVshard(vshard: number): void {
  if (Number.isInteger(vshard) && vshard >= 0 && vshard < VSHARD_COUNT) return;
  throw badRequest('vshard', `a vShard must be an integer from 0 to ${VSHARD_COUNT - 1}, got ${String(vshard)}`);
}

function checkHome({ topology }: MetadataState, loads: readonly NodeLoad[], node: number): void {
  const info = topology.nodes.get(node);
  if (info?.state !== 'active' || !info.voter || info.addresses.length === 0) {
    throw badRequest('node', `node must be an active member that can vote and has an address, got ${String(node)}`);
  }
  if (!loads.some((load) => load.node === node)) throw notReady(`node ${node} is not reachable`);
}
