import { nothing, struct, u32, varint } from '@flotilla/bytes/internal';
import type { ClusterNode, GroupStatus } from '@flotilla/cluster';
import { type Peers, RequestId, type RequestKind, stopReplica } from '@flotilla/cluster/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { hashRange } from '@flotilla/kv/internal';
import { encodeCommand, FeatureLevel, upkeepKeyspace } from '@flotilla/protocol/internal';
import { type Runtime, turn } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { ALL_INSTANCES } from '../instance/instance-address.js';
import { HashVotes } from './hash-votes.js';

interface StateHash {
  readonly group: number;
  /** The check's index in the log. */
  readonly index: number;
  readonly hash: number;
}

const STATE_HASH: RequestKind<StateHash, undefined> = {
  id: RequestId.StateHash,
  name: 'report the hash of a state',
  question: struct({ group: varint, index: varint, hash: u32 }),
  answer: nothing,
};

/** The least time between two checks of a group that changes, and the time between those of an idle one, in ms. */
const BUSY_INTERVAL_MS = 500;
const IDLE_INTERVAL_MS = 60_000;
/** The part of a node's time that hashing may take. Its groups share it. */
const TIME_SHARE = 0.02;
/** Two replicas that differ both stop if the others have not decided within this time, in ms. */
const DISPUTE_MS = 10_000;

/** The checks of one group on this node. */
class GroupChecks {
  readonly votes = new HashVotes();
  /** The store's revision and the time at the last check that this node proposed. */
  revision = 0;
  proposedAt = -Infinity;
  pauseMs = 0;
  /** Resolves when the checks that were applied so far are hashed or skipped. */
  hashed: Promise<void> = Promise.resolve();
  newestIndex = 0;
  dispute: { readonly since: number; readonly index: number } | undefined;
}

/** What the checks use of their node. */
export interface CheckedNode {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly peers: Peers;
  /** The connected members that understand a report. */
  readonly recipients: () => readonly number[];
  /** Whether this process has run calls from a group's log. */
  readonly hasRunCalls: (group: number) => boolean;
}

/**
 * Stops a replica whose instances differ from those of the others, like CockroachDB's consistency checker.
 *
 * The leader logs a check. Each replica hashes its instances as of that entry, in the background, and tells the others.
 * The majority decides, since the leader may be the one that is wrong. Hashes stay out of the log, where they would
 * also condemn a replica that replays it with corrected code.
 */
export class StateChecks {
  readonly #parts: CheckedNode;
  readonly #checks = new Map<number, GroupChecks>();
  #isStopped = false;

  constructor(parts: CheckedNode) {
    this.#parts = parts;
    parts.peers.handle(STATE_HASH, async (report, { node }): Promise<undefined> => {
      this.#record(node, report);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Makes a check of each group due, for a replica that may have started from a snapshot that differs. */
  checkAll(): void {
    for (const checks of this.#checks.values()) checks.revision = 0;
  }

  /** Proposes the checks that are due, and ends disputes that nobody has decided. */
  tick(): void {
    const { node, groups, runtime } = this.#parts;
    for (const group of this.#checks.keys()) if (groups.machine(group) === undefined) this.#checks.delete(group);
    for (const status of node.groupStatuses()) {
      const store = groups.machine(status.group)?.store;
      if (store === undefined || status.stopped !== undefined) continue;
      const checks = this.#checksOf(status.group);
      const { dispute } = checks;
      if (dispute !== undefined && runtime.now() - dispute.since > DISPUTE_MS) this.#stopReplica(status, dispute.index);
      else if (status.role === 'leader' && this.#isChecked(status.group, checks))
        this.#proposeIfDue(status.group, store, checks);
    }
  }

  /** From level 4, only a member that starts and replays old calls can come to differ. */
  #isChecked(group: number, { revision }: GroupChecks): boolean {
    const { node, hasRunCalls } = this.#parts;
    if (node.mayUse(FeatureLevel.machineChanges)) return revision === 0 && hasRunCalls(group);
    return node.mayUse(FeatureLevel.machineCalls);
  }

  #proposeIfDue(group: number, { revision }: KvStore, checks: GroupChecks): void {
    const { node, runtime } = this.#parts;
    const intervalMs = revision === checks.revision ? IDLE_INTERVAL_MS : BUSY_INTERVAL_MS;
    if (runtime.now() - checks.proposedAt < Math.max(intervalMs, checks.pauseMs)) return;
    checks.revision = revision;
    checks.proposedAt = runtime.now();
    const operation = { kind: 'call', key: Uint8Array.of(0), body: new Uint8Array(0) } as const;
    const command = encodeCommand({ keyspace: upkeepKeyspace(group), operation });
    node.proposeToGroup(group, encodeSessionEnvelope({ kind: 'bare', command })).catch(() => (checks.revision = 0));
  }

  /** A check is being applied. */
  applied(group: number, index: number, store: KvStore): void {
    const checks = this.#checksOf(group);
    const pin = store.pin(0);
    const { splits } = store;
    // A split hides keys, and a snapshot replaces the store. Each replica meets them at another step.
    const isValid = (): boolean =>
      !this.#isStopped && store.splits === splits && this.#parts.groups.machine(group)?.store === store;
    checks.newestIndex = index;
    checks.hashed = checks.hashed.then(async () => {
      const hash = index === checks.newestIndex ? await this.#hash(checks, store, pin.revision, isValid) : undefined;
      store.unpin(pin);
      if (hash !== undefined) this.#report({ group, index, hash });
    });
  }

  async #hash(
    checks: GroupChecks,
    store: KvStore,
    revision: number,
    isValid: () => boolean,
  ): Promise<number | undefined> {
    const { runtime, groups } = this.#parts;
    const steps = hashRange(store, ALL_INSTANCES, revision);
    for (let busyMs = 0; isValid(); await turn(runtime)) {
      const begun = runtime.now();
      const step = steps.next();
      busyMs += runtime.now() - begun;
      if (step.done !== true) continue;
      checks.pauseMs = Math.min((busyMs * groups.size) / TIME_SHARE, IDLE_INTERVAL_MS);
      return step.value;
    }
    return undefined;
  }

  #report(report: StateHash): void {
    const { node, peers, recipients } = this.#parts;
    const status = this.#statusOf(report.group);
    if (status === undefined) return;
    for (const peer of recipients()) {
      // The next check replaces a lost report.
      if (status.members.includes(peer) || status.learners.includes(peer))
        peers.call(peer, STATE_HASH, report).catch(() => undefined);
    }
    this.#record(node.nodeId, report);
  }

  #record(from: number, { group, index, hash }: StateHash): void {
    const { node, runtime } = this.#parts;
    const status = this.#statusOf(group);
    if (status === undefined) return;
    const checks = this.#checksOf(group);
    checks.votes.record(index, from, hash);
    const verdict = checks.votes.verdict(index, node.nodeId, status.members);
    if (verdict === 'outvoted') this.#stopReplica(status, index);
    else if (verdict === 'agreed') checks.dispute = undefined;
    else if (verdict === 'disputed') checks.dispute = { since: checks.dispute?.since ?? runtime.now(), index };
  }

  #stopReplica({ group, members }: GroupStatus, index: number): void {
    const { node } = this.#parts;
    const others = this.#checksOf(group).votes.differing(index, node.nodeId, members);
    const message =
      `the state of member ${node.nodeId} differs from that of member ${others.join(' and ')} at index ${index}. ` +
      'Either the members run different code, or a command is not deterministic: it must use this.now and ' +
      'this.random(), and nothing outside its state and arguments. Correct the code, and start the member again';
    stopReplica(node, group, new Error(message));
  }

  #statusOf(group: number): GroupStatus | undefined {
    const { node, groups } = this.#parts;
    if (this.#isStopped || groups.machine(group) === undefined) return undefined;
    try {
      return node.groupStatus(group);
    } catch {
      // The replica is still being opened, or the node stops.
      return undefined;
    }
  }

  #checksOf(group: number): GroupChecks {
    const checks = this.#checks.get(group) ?? new GroupChecks();
    this.#checks.set(group, checks);
    return checks;
  }
}
