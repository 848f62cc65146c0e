import type { ErrorCode, FlotillaError } from '@flotilla/errors';
import { Role } from '@flotilla/raft-core';
import { METADATA_GROUP } from '@flotilla/routing';
import { SERVING_LEVEL } from '@flotilla/wire/internal';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { ProposalSink } from '../../host/group/completion-sink.js';
import type { LeaderChange } from '../../host/group/group-status.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import { encodeMetadataEntry, type MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isBelowServingLevel } from '../metadata/serving-gate.js';
import type { Pass } from './reconcile-loop.js';

/** Options for `MetadataLeadership`. */
export interface MetadataLeadershipOptions {
  readonly nodeId: number;
  readonly groups: Pick<HostedGroups, 'submit'>;
  /** The state that group 0 has applied on this node. */
  readonly applied: () => MetadataState;
  /** The founding command, if this node is the founder. It is proposed until the state has it. */
  readonly founding: (MetadataEntry & { readonly kind: 'found' }) | undefined;
  /** If the founder expects no other server: the level with which its cluster begins to serve. */
  readonly loneFounderLevel?: number | undefined;
  readonly stopping: AbortSignal;
  /** Wakes the reconcile loop. */
  readonly wake: () => void;
  readonly onEvent: ClusterEventListener;
}

/** Delay before a failed bump, founding or level is proposed again (ms). */
const RETRY_MS = 50;
/** Errors that are permanent until a restart. Retrying would keep a stopped process alive. */
const FINAL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'Shutdown',
  'GroupStopped',
  'GroupNotFound',
  'StorageFailed',
  'StorageCorrupt',
]);

/**
 * Prepares a new leader of group 0 to act. It proposes an epoch bump in the turn of its election, so that the bump
 * precedes all other commands of its term. A founder then commits the initial state. Last, a cluster below
 * `SERVING_LEVEL` is raised to it. Absent members cannot hold that back, since a member below it is refused.
 */
export class MetadataLeadership {
  readonly #options: MetadataLeadershipOptions;
  readonly #bumped: ProposalSink;
  readonly #founded: ProposalSink;
  /**
   * The term in which this node leads; 0: it does not lead. Proposals carry it as their slot, to detect stale results.
   */
  #term = 0;
  #acting = false;
  /** A proposal that failed in this term, and when it is retried. */
  #retry: { dueMs?: number } | undefined;

  constructor(options: MetadataLeadershipOptions) {
    this.#options = options;
    const failed = (term: number, error: FlotillaError): void => this.#onFailed(term, error);
    this.#bumped = { applied: (term) => this.#onBumped(term), failed };
    this.#founded = { applied: (term) => this.#onFounded(term), failed };
  }

  /** Whether this node leads group 0 and may act as its leader: its bump, the founding and the level are applied. */
  get acting(): boolean {
    return this.#acting && !this.#options.stopping.aborted;
  }

  /** Leader, term or role of group 0 changed on this node. */
  leaderChanged(change: LeaderChange): void {
    const term = change.role === Role.Leader ? change.term : 0;
    if (term === this.#term) return;
    this.#term = term;
    this.#retry = undefined;
    this.#setActing(false);
    if (term !== 0) this.#propose({ kind: 'epoch-bump', node: this.#options.nodeId }, this.#bumped);
  }

  /** Retries a failed proposal, starting with the bump. A bump that was proposed twice in a term counts once. */
  reconcile(pass: Pass): void {
    if (this.#retry === undefined || this.#acting || !pass.isDue((this.#retry.dueMs ??= pass.nowMs + RETRY_MS))) return;
    this.#retry = undefined;
    this.#propose({ kind: 'epoch-bump', node: this.#options.nodeId }, this.#bumped);
  }

  #propose(entry: MetadataEntry, sink: ProposalSink): void {
    this.#options.groups.submit(METADATA_GROUP, encodeMetadataEntry(entry), sink, this.#term);
  }

  #onBumped(term: number): void {
    if (term !== this.#term) return;
    const { founding, applied, onEvent } = this.#options;
    onEvent({ name: 'epoch.bumped', epoch: applied().epoch });
    if (applied().clusterId === undefined && founding !== undefined) this.#propose(founding, this.#founded);
    else this.#onFounded(term);
  }

  /** Runs again after the entry of the level, which is refused if a node has joined since it was proposed. */
  #onFounded(term: number): void {
    const state = this.#options.applied();
    if (term !== this.#term || state.clusterId === undefined) return;
    if (!isBelowServingLevel(state)) return this.#setActing(true);
    const [{ founding, loneFounderLevel = SERVING_LEVEL }, nodes] = [this.#options, state.topology.nodes.size];
    // Otherwise its first calls would go without the guards of the newest level.
    const level = founding !== undefined && nodes === 1 ? loneFounderLevel : SERVING_LEVEL;
    this.#propose({ kind: 'level', level, nodes }, this.#founded);
  }

  #onFailed(term: number, { code }: FlotillaError): void {
    if (FINAL.has(code) || term !== this.#term) return;
    this.#retry = {};
    this.#options.wake();
  }

  #setActing(acting: boolean): void {
    if (acting === this.#acting) return;
    this.#acting = acting;
    this.#options.wake();
  }
}
