import type { ProposalSink } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { encodeCommand } from '../protocol/command-codec.js';
import { upkeepKeyspace } from '../protocol/keyspace.js';
import { type Command, deleteRangeOperation, putOperation } from '../protocol/operation.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import type { KvStore } from '../store/kv-store.js';
import type { EndpointNode } from './endpoint-node.js';
import type { Leadership } from './leadership.js';

/** How much history each group keeps for readers of old revisions and for watches that were away. */
export interface HistoryPolicy {
  /** Versions (default 100,000). */
  readonly versions: number;
  /**
   * Bytes of versions, by estimate (default 16 MiB). Less where the histories of all groups would take more than an
   * eighth of the quota.
   */
  readonly bytes: number;
}

export const DEFAULT_HISTORY_POLICY: HistoryPolicy = { versions: 100_000, bytes: 16 * 1_048_576 };

/** Compaction is due when the history exceeds the retained amount by this factor. */
const EXCESS = 2;
/** Part of the quota that the histories of all groups may take together. */
const QUOTA_SHARE = 1 / 8;
/**
 * Part of the policy that is kept while writes are refused by the quota: deletes make room only once they are
 * compacted.
 */
const EXCEEDED_SHARE = 1 / 64;
/** Rest between two steps that drop versions, in ms. Without it, a compaction or a purge would fill a core. */
const DROP_REST_MS = 4;

/**
 * Proposes compactions to keep the history of led groups within the policy. The state machine never compacts by itself,
 * because replicas may be configured differently.
 *
 * On every replica, it also frees compacted versions in the background.
 */
export class HistoryKeeper implements ProposalSink {
  readonly #node: EndpointNode;
  readonly #groups: KvGroups;
  readonly #leadership: Leadership;
  readonly #policy: HistoryPolicy;
  readonly #runtime: Runtime;
  /**
   * Commands that were proposed to a group and come next, the last one being a compaction or what makes one possible.
   */
  readonly #busy = new Map<number, Command[]>();
  /** Groups whose compacted versions are being dropped. */
  readonly #dropping = new Set<number>();
  readonly #ends: readonly (() => void)[];
  #stopped = false;

  constructor(node: EndpointNode, groups: KvGroups, leadership: Leadership, runtime: Runtime, policy: HistoryPolicy) {
    this.#node = node;
    this.#groups = groups;
    this.#leadership = leadership;
    this.#runtime = runtime;
    this.#policy = policy;
    const watch = (group: number, machine: KvStateMachine): void => {
      const look = (): void => this.#look(group, machine);
      machine.listen({ applied: look, restored: look, dropped: look });
    };
    this.#eachGroup(watch);
    this.#ends = [groups.onOpened(watch), groups.quota.watch(() => this.look())];
  }

  #eachGroup(visit: (group: number, machine: KvStateMachine) => void): void {
    for (const group of this.#groups.groups()) {
      const machine = this.#groups.machine(group);
      if (machine !== undefined) visit(group, machine);
    }
  }

  /** Checks all groups. Writes usually trigger the check, but a full store refuses them. */
  look(): void {
    this.#eachGroup((group, machine) => this.#look(group, machine));
  }

  #look(group: number, machine: KvStateMachine): void {
    if (this.#stopped) return;
    if (machine.store.compactionPending) this.#dropLater(group, machine);
    if (this.#busy.has(group) || !this.#excessive(group, machine.store) || !this.#leadership.leads(group)) return;
    this.#busy.set(group, []);
    this.#runtime.nextTurn(() => this.#compact(group, machine));
  }

  #dropLater(group: number, machine: KvStateMachine): void {
    if (this.#dropping.has(group)) return;
    this.#dropping.add(group);
    this.#runtime.setTimer(DROP_REST_MS, () => {
      this.#dropping.delete(group);
      if (!this.#stopped) machine.dropCompacted();
    });
  }

  #excessive(group: number, store: KvStore): boolean {
    const { versions, bytes } = this.#allowed(group);
    const { historyVersions, historyBytes } = store.stats;
    return historyVersions > EXCESS * versions || historyBytes > EXCESS * bytes;
  }

  /** What a group may keep now. */
  #allowed(group: number): HistoryPolicy {
    const { quota, size } = this.#groups;
    const full = quota.exceeded(group);
    const share = full === undefined ? 1 : EXCEEDED_SHARE;
    const limit = Math.min(quota.lowestLimit, full?.limit ?? Infinity);
    const bytes = Math.min(this.#policy.bytes, (limit * QUOTA_SHARE) / EXCESS / Math.max(1, size));
    return { versions: this.#policy.versions * share, bytes: bytes * share };
  }

  #compact(group: number, machine: KvStateMachine): void {
    const revision = this.#stopped ? undefined : compactionPoint(machine.store, this.#allowed(group));
    if (revision !== undefined) this.#propose(group, [{ keyspace: 0, operation: { kind: 'compact', revision } }]);
    else if (!this.#stopped && this.#isStuck(group, machine.store)) this.#propose(group, ownRevisions(group));
    else this.#busy.delete(group);
  }

  /**
   * Whether deletes that were to make room are all of the last revision, and stay in the history until there is a later
   * one: none will come while writes are refused.
   */
  #isStuck(group: number, { history, revision }: KvStore): boolean {
    const isLast = history.end - history.first > 2 && history.at(history.first).mod === revision;
    return isLast && this.#groups.quota.exceeded(group) !== undefined;
  }

  #propose(group: number, [next, ...later]: Command[]): void {
    if (next === undefined) {
      this.#busy.delete(group);
      const machine = this.#groups.machine(group);
      if (machine !== undefined) this.#look(group, machine);
      return;
    }
    this.#busy.set(group, later);
    const envelope = encodeSessionEnvelope({ kind: 'bare', command: encodeCommand(next) });
    this.#node.submit(group, envelope, this, group);
  }

  applied(slot: number): void {
    this.#propose(slot, this.#busy.get(slot) ?? []);
  }

  failed(slot: number, _error: FlotillaError): void {
    // The leader tries again after its next write.
    this.#busy.delete(slot);
  }

  stop(): void {
    this.#stopped = true;
    for (const end of this.#ends) end();
  }
}

/** Two revisions that leave nothing behind. */
function ownRevisions(group: number): Command[] {
  const keyspace = upkeepKeyspace(group);
  const key = Uint8Array.of(0);
  return [
    { keyspace, operation: putOperation(key, new Uint8Array(0)) },
    { keyspace, operation: deleteRangeOperation({ key, end: undefined }) },
  ];
}

/** The revision to compact to so that the history meets the policy. Undefined if that frees nothing. */
function compactionPoint({ history, revision, compactRevision }: KvStore, policy: HistoryPolicy): number | undefined {
  const first = Math.max(history.first, history.end - Math.floor(policy.versions));
  let position = history.end;
  for (let bytes = 0; position > first; position--) {
    bytes += history.at(position - 1).bytes;
    if (bytes > policy.bytes) break;
  }
  let point = position < history.end ? history.at(position).mod : revision;
  // Compaction keeps the revision itself as a whole: one that is cut in two goes.
  if (position > history.first && history.at(position - 1).mod === point) point = Math.min(point + 1, revision);
  return point > compactRevision ? point : undefined;
}
