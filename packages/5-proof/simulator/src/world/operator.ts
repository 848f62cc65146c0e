import { type FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { NodeInfo } from '@flotilla/routing';
import { InvariantViolation } from '../invariants/invariant.js';
import type { Story } from '../story/story.js';
import type { AdminTarget, ClusterAdmin } from './cluster-admin.js';
import type { SimulatedNode } from './simulated-node.js';

/** Delay before a supervisor restarts a process (virtual ms). */
const RESTART_MS = 1_000;
/** Interval between the operator's checks of a pending replacement, in virtual ms. */
const CHECK_MS = 500;

/** Errors after which the process is restarted with the same disk. */
const RESTARTED: ReadonlySet<string> = new Set([
  'StorageFailed',
  'StorageFull',
  'StorageLocked',
  'JoinExhausted',
  'JoinRejected',
  'Unreachable',
  'Timeout',
  'ConnectionClosed',
  'NotReady',
  'NotLeader',
  'Aborted',
]);

/** Errors that report a damaged disk. They are violations unless a fault damaged it. */
const CORRUPT: ReadonlySet<string> = new Set(['StorageCorrupt', 'IncompatibleVersion']);

/** The members of `SimulatedCluster` that the operator uses. */
export interface OperatedCluster extends AdminTarget {
  readonly admin: ClusterAdmin;
  readonly story: Story;
  readonly nodes: ReadonlyMap<string, SimulatedNode>;
  readonly groups: readonly number[];
  readonly withoutDisk: ReadonlyMap<string, SimulatedNode>;
  readonly visitors: ReadonlySet<string>;
  readonly upgraded: ReadonlySet<string>;
  readonly startedHeldBack: ReadonlySet<string>;
  readonly heldBack: Set<string>;
  readonly neverFounding: Set<string>;
  node(name: string): SimulatedNode;
  crashed(error: Error, place: { readonly node?: string }): void;
  background(what: string, work: Promise<unknown>): void;
  recovered(name: string): void;
}

/**
 * Acts as supervisor and operator. It restarts processes, replaces nodes with corrupt disks, and lets removed nodes
 * rejoin as new ones.
 */
export class Operator<Cluster extends OperatedCluster> {
  readonly cluster: Cluster;
  /** Computers whose former node may still be in some configuration. */
  readonly #lost = new Set<string>();
  /** Computers that never come back, whose nodes may still be members. */
  readonly #abandoned = new Set<string>();
  #isCheckScheduled = false;
  #busy = false;
  #attempts = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Computers that lost their disk, and whose former node may still be in some configuration. */
  get lost(): ReadonlySet<string> {
    return this.#lost;
  }

  /** Describes the operator's pending work, if any. */
  get unfinished(): string | undefined {
    for (const name of this.#lost) return `${name} is still being replaced`;
    for (const name of this.#abandoned) return `${name} is still being removed`;
    return undefined;
  }

  /** Whether no replacement or removal is pending. */
  get isIdle(): boolean {
    return this.unfinished === undefined;
  }

  /**
   * Whether a computer may lose its disk now within Raft's fault model: no other disk is lost or missing, including an
   * earlier one of this computer, and every group in which the node may vote has at least three voters.
   */
  canLose(name: string): boolean {
    if (!this.isIdle || this.cluster.withoutDisk.size + this.cluster.visitors.size > 0) return false;
    const { nodes, groups } = this.cluster;
    const id = nodes.get(name)?.nodeId;
    const seen = new Set<number>();
    for (const { running } of nodes.values()) {
      for (const { group, confState } of running?.groupStatuses() ?? []) {
        // A replica that is still empty does not know its voters.
        if (confState.voters.length > 0) seen.add(group);
        for (const half of [confState.voters, confState.votersOutgoing]) {
          if (half.length > 0 && half.length < 3 && (id === undefined || half.includes(id))) return false;
        }
      }
    }
    return groups.every((group) => seen.has(group));
  }

  /** The process of a computer failed. */
  failed(node: SimulatedNode, error: FlotillaError): void {
    const { cluster } = this;
    // The cluster level rose just as this computer was downgraded to an earlier release.
    if (error.code === 'IncompatibleVersion' && cluster.startedHeldBack.has(node.name)) {
      cluster.heldBack.delete(node.name);
      const violation = levelRaisedEarly(cluster, node);
      if (violation !== undefined) return cluster.crashed(toFlotillaError(violation), { node: node.name });
      return this.#afterFailure(node, () => this.#restart(node));
    }
    if (RESTARTED.has(error.code)) return this.#afterFailure(node, () => this.#restart(node));
    if (error.code === 'UnknownIncarnation') {
      cluster.neverFounding.add(node.name);
      return this.#afterFailure(node, () => this.rejoin(node.name));
    }
    if (CORRUPT.has(error.code) && node.disk.isDamaged) return this.#afterFailure(node, () => this.replace(node.name));
    cluster.crashed(error, { node: node.name });
  }

  /** Acts after a delay, unless the failed process has ended by then. A later failure is handled separately. */
  #afterFailure(node: SimulatedNode, then: () => void): void {
    const { life } = node;
    this.#later(RESTART_MS, () => {
      if (node.life === life && node.failure !== undefined) then();
    });
  }

  #restart(node: SimulatedNode): void {
    node.kill();
    this.#start(node);
  }

  /** The computer gets an empty disk. Its node joins with a new id and replaces the former node. */
  replace(name: string): void {
    this.#lost.add(name);
    this.rejoin(name);
    this.#scheduleCheck();
  }

  /** The computer gets an empty disk, and its node joins under a new id. */
  rejoin(name: string): void {
    const node = this.cluster.node(name);
    // If all seeds were empty, they would found a second cluster (docs/reference/servers.md).
    const isAnotherEmpty = [...this.cluster.nodes.values()].some(
      (other) => other !== node && other.nodeId === undefined,
    );
    if (isAnotherEmpty) this.cluster.neverFounding.add(name);
    node.wipe();
    this.cluster.story.note('operator: empty disk, joins as a new node', { node: name });
    this.#start(node);
  }

  /** The disk of a computer is back with its original node. The node that ran there meanwhile is removed. */
  diskReturned(name: string): void {
    this.#lost.add(name);
    this.#scheduleCheck();
  }

  /** A computer never returns, so its node is removed. */
  abandoned(name: string): void {
    this.#abandoned.add(name);
    this.#scheduleCheck();
  }

  #start(node: SimulatedNode): void {
    this.cluster.background(`start of ${node.name}`, node.start());
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#later(CHECK_MS, () => {
      this.#isCheckScheduled = false;
      for (const name of this.#lost) this.#advance(name);
      for (const name of this.#abandoned) this.#removeAbandoned(name);
      if (this.#lost.size + this.#abandoned.size > 0) this.#scheduleCheck();
    });
  }

  /** Advances the replacement of a wiped computer: once its new node is active, it replaces the former ones. */
  #advance(name: string): void {
    const { cluster } = this;
    // The computer was abandoned meanwhile, and `#removeAbandoned` removes all its nodes.
    if (!cluster.nodes.has(name)) return void this.#lost.delete(name);
    const fresh = cluster.node(name).nodeId;
    const known = cluster.readyNode()?.topology();
    if (fresh === undefined || known === undefined || this.#busy) return;
    const state = known.nodes.get(fresh)?.state;
    const former = [...known.nodes.values()].filter((info) => isFormer(info, name, fresh));
    // A drain waits for its targets, and one of them may be the dead node that ran without the disk.
    const stray = former.find(({ id }) => id > fresh);
    if (state === 'draining' && stray !== undefined) return this.#retire(name, [stray.id], fresh);
    if (state !== 'active') return;
    const newestFirst = former.map(({ id }) => id).sort((a, b) => b - a);
    if (former.length > 0) this.#retire(name, newestFirst, fresh);
    else if (!this.#hasFormerMember(name, fresh)) this.#recovered(name);
  }

  /** The admission of an abandoned computer may be committed, or become known, long after it died. */
  #watchForLateJoin(name: string): void {
    this.#later(10 * CHECK_MS, () => {
      const nodes = this.cluster.readyNode()?.topology().nodes.values() ?? [];
      if ([...nodes].some((info) => isFormer(info, name, 0))) this.abandoned(name);
      else this.#watchForLateJoin(name);
    });
  }

  #removeAbandoned(name: string): void {
    const { cluster } = this;
    const known = cluster.readyNode()?.topology();
    if (known === undefined || this.#busy) return;
    const left = [...known.nodes.values()].find((info) => isFormer(info, name, 0));
    if (left === undefined) {
      this.#abandoned.delete(name);
      this.#watchForLateJoin(name);
      return;
    }
    cluster.story.note(`operator: removes node ${left.id}, which never comes back`, { node: name });
    this.#work(`removal of node ${left.id}`, this.#remove(left.id));
  }

  /** The operator makes one membership change at a time. */
  #work(what: string, change: Promise<unknown>): void {
    this.#busy = true;
    const done = change.finally(() => (this.#busy = false));
    this.cluster.background(what, done);
  }

  /**
   * The newest former nodes may never have caught up, and they block the removal of voters, so they are removed first.
   * The new node replaces the oldest one, unless that has a higher id: then it ran while the disk was missing.
   */
  #retire(name: string, former: readonly number[], fresh: number): void {
    const { cluster } = this;
    const old = former[this.#attempts++ % former.length] ?? 0;
    const isLast = former.length === 1 && old < fresh;
    const what = isLast ? `replaces node ${old} by ${fresh}` : `removes node ${old}`;
    cluster.story.note(`operator: ${what}`, { node: name });
    const { members } = cluster.admin;
    // The new node may have taken a free place in the groups. The refusal then advises a removal.
    const removeInstead = (error: unknown): Promise<unknown> =>
      isFlotillaError(error, 'UnsafeMembershipChange') ? this.#remove(old) : Promise.reject(error);
    const change = isLast ? members.replace(old, fresh).catch(removeInstead) : this.#remove(old);
    this.#work(`retirement of node ${old}`, change);
  }

  /** Some removals need the next cluster level. Their refusal advises an upgrade, which the operator then does. */
  async #remove(id: number): Promise<void> {
    const { admin, nodes, heldBack, startedHeldBack } = this.cluster;
    try {
      await admin.members.remove(id);
    } catch (error) {
      if (isFlotillaError(error, 'UnsafeMembershipChange') && error.details.heldBackBy !== undefined) {
        const old = [...nodes.values()].find(({ name }) => startedHeldBack.has(name) && !heldBack.has(name));
        if (old?.running !== undefined) this.#restart(old);
      }
      throw error;
    }
  }

  #recovered(name: string): void {
    this.#lost.delete(name);
    this.cluster.story.note('operator: replaced', { node: name });
    this.cluster.recovered(name);
    this.#watchForStray(name);
  }

  /** The admission of a node that ran without the disk may also become known late. */
  #watchForStray(name: string): void {
    const own = this.cluster.node(name).nodeId ?? 0;
    const check = (): void => {
      if (this.#lost.has(name) || this.cluster.nodes.get(name)?.nodeId !== own) return;
      const nodes = this.cluster.readyNode()?.topology().nodes.values() ?? [];
      const isStray = !this.cluster.withoutDisk.has(name) && [...nodes].some((info) => isFormer(info, name, own));
      if (isStray) this.diskReturned(name);
      else this.#later(10 * CHECK_MS, check);
    };
    this.#later(10 * CHECK_MS, check);
  }

  /** Whether any replica still has a former node of this computer in its configuration. */
  #hasFormerMember(name: string, fresh: number): boolean {
    for (const { running } of this.cluster.nodes.values()) {
      const nodes = running?.topology().nodes;
      for (const { confState } of running?.groupStatuses() ?? []) {
        for (const id of [...confState.voters, ...confState.votersOutgoing, ...confState.learners]) {
          const info = nodes?.get(id);
          if (id !== fresh && info?.name === name) return true;
        }
      }
    }
    return false;
  }

  #later(ms: number, then: () => void): void {
    this.cluster.director.setTimer(ms, then);
  }
}

/**
 * The cluster level rises only when every member supports it. So a member that has never run this release must not be
 * refused for its level, unless it is being removed. Returns the violation, if the refusal of `node` is one.
 */
function levelRaisedEarly(cluster: OperatedCluster, node: SimulatedNode): InvariantViolation | undefined {
  const { name, nodeId = 0 } = node;
  const isMember = cluster.readyNode()?.topology().nodes.get(nodeId)?.state === 'active';
  if (!isMember || cluster.upgraded.has(name) || cluster.admin.dismissed.has(nodeId)) return undefined;
  return new InvariantViolation(
    'level-understood-by-all',
    `the level rose, and ${name} has only run an earlier release`,
  );
}

function isFormer(info: NodeInfo, name: string, fresh: number): boolean {
  return info.name === name && info.id !== fresh && info.state !== 'decommissioned';
}
