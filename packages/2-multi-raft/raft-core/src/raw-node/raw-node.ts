import type { ConfChangeError } from '../conf-change/changer.js';
import { asConfChangeV2, encodeConfChange, encodeConfChangeV2 } from '../conf-change/codec.js';
import type { ConfChange, ConfChangeV2 } from '../conf-change/conf-change.js';
import { applyConfChange, restoreConfState } from '../conf-change/switch.js';
import { invariant } from '../invariant.js';
import { EntryType } from '../log/entry.js';
import type { RaftLog } from '../log/raft-log.js';
import type { ConfState } from '../log/snapshot.js';
import { createMessage, isLocalType, isResponseType, mayComeFromSelf } from '../message/create.js';
import { MessageType, type Message } from '../message/message.js';
import { isNumber, validateMessage } from '../message/validate.js';
import { broadcastHeartbeat } from '../replication/heartbeat.js';
import { changeConfiguration } from '../replication/proposal.js';
import { canQuiesce } from '../role/quiescence.js';
import { Raft } from '../role/raft.js';
import { step } from '../role/step.js';
import { tick } from '../role/tick.js';
import { becomeFollower } from '../role/transition.js';
import { TraceKind } from '../trace/trace-kind.js';
import { ProgressState, type ProgressStatus } from '../tracker/progress.js';
import { bootstrap, type BootstrapPeer } from './bootstrap.js';
import { resolveConfig, type RawNodeConfig } from './config.js';
import type { ProposeResult } from './propose-result.js';
import { propose } from './propose.js';
import { ReadyMaker } from './ready-maker.js';
import { Role, type Ready } from './ready.js';
import type { Status } from './status.js';
import type { StepResult } from './step-result.js';

/**
 * One node of one Raft group as a pure step function: ticks, messages and proposals go in, one `Ready` comes out. It
 * has no clock, randomness, I/O or promises. Do not call it from its trace sink.
 *
 * The loop of the host: while `hasReady()`, take `ready()` and do its work in the order documented there. Then call
 * `advance()` (synchronous mode), or step the responses of `append` and `apply` as they complete (asynchronous mode).
 *
 * @throws RaftInvariantError from any method for a violated invariant: a bug, after which the node must not be used
 */
export class RawNode {
  private readonly raft: Raft;
  private readonly maker: ReadyMaker;
  private isQuiesced: boolean = false;

  /** @throws RangeError for an invalid option, with its name and value */
  constructor(config: RawNodeConfig) {
    const resolved = resolveConfig(config);
    const raft = new Raft(resolved);
    this.raft = raft;
    const { log } = raft;
    const { hardState, confState } = resolved.storage.initialState();
    const { lastIndex } = log;
    restoreConfState(raft, confState);
    raft.term = hardState.term;
    raft.vote = hardState.vote;
    restoreCommit(log, hardState.commit, resolved.applied);
    becomeFollower(raft, raft.term, 0);
    if (raft.trace !== undefined) {
      const { voters, votersOutgoing } = raft.tracker.configuration;
      raft.trace({
        kind: TraceKind.NodeStarted,
        id: raft.id,
        peers: [...new Set([...voters, ...votersOutgoing])].sort((a, b) => a - b),
        term: raft.term,
        vote: raft.vote,
        commit: log.commit,
        applied: log.applied,
        firstIndex: log.firstIndex,
        lastIndex,
        lastTerm: log.lastTerm,
      });
    }
    this.maker = new ReadyMaker(raft);
  }

  get id(): number {
    return this.raft.id;
  }
  get term(): number {
    return this.raft.term;
  }
  /** The node that this node voted for in this term; 0: none. */
  get vote(): number {
    return this.raft.vote;
  }
  get role(): Role {
    return this.raft.role;
  }
  /** 0: unknown. */
  get leader(): number {
    return this.raft.leader;
  }
  /** Highest index known to be committed. */
  get commit(): number {
    return this.raft.log.commit;
  }
  /** Highest index that the host has reported as applied. */
  get applied(): number {
    return this.raft.log.applied;
  }
  /** Highest index given to the host to apply. */
  get applying(): number {
    return this.raft.log.applying;
  }
  get firstIndex(): number {
    return this.raft.log.firstIndex;
  }
  get lastIndex(): number {
    return this.raft.log.lastIndex;
  }
  /** Leader only: membership changes are refused until this index is applied. */
  get pendingConfIndex(): number {
    return this.raft.pendingConfIndex;
  }
  /** Leader only: target of the current leadership transfer; 0: none. */
  get transferee(): number {
    return this.raft.transferee;
  }
  /** Whether ticks are ignored: see `quiesce`. */
  get quiesced(): boolean {
    return this.isQuiesced;
  }
  /** Ticks since this node's election clock was reset. */
  get electionElapsed(): number {
    return this.raft.electionElapsed;
  }
  /** The membership in effect. A change replaces the object, so it need not be copied. */
  get configuration(): ConfState {
    return this.raft.tracker.configuration;
  }

  /** Leader only: the highest index that `peer` is known to have; -1 if it is not a member. */
  match(peer: number): number {
    return this.raft.tracker.find(peer)?.match ?? -1;
  }

  /** Leader only: whether entries are streamed to `peer`, without waiting for its answers. */
  isReplicating(peer: number): boolean {
    return this.raft.tracker.find(peer)?.state === ProgressState.Replicate;
  }

  /** A copy of the progress of one member; undefined if it is not a member. */
  progress(id: number): ProgressStatus | undefined {
    return this.raft.tracker.find(id)?.status();
  }

  /** Whether `id` is a voter in either half of the configuration. */
  isVoter(id: number): boolean {
    const { voters, votersOutgoing } = this.raft.tracker.configuration;
    return voters.includes(id) || votersOutgoing.includes(id);
  }

  /** Term of the entry at `index`; -1 if it is compacted or does not exist yet. */
  termAt(index: number): number {
    return this.raft.log.term(index);
  }

  /** Advances the clock by one tick. Does nothing while the node is quiesced. */
  tick(): void {
    if (!this.isQuiesced) tick(this.raft);
  }

  /**
   * Handles a message from a peer, or a response from this node's storage (`from` is LOCAL_APPEND_THREAD or
   * LOCAL_APPLY_THREAD). The transport must have checked that `from` is the actual sender. Only Prop, ReadIndex and
   * TransferLeader keep their original sender when they are forwarded to a leader.
   */
  step(message: Message): StepResult {
    const { raft } = this;
    const { type, from } = message;
    const verdict = validateMessage(message);
    if (verdict !== 'ok') return verdict;
    if (message.to !== raft.id && message.to !== 0) return 'misrouted';
    if (from >= 0) {
      if (isLocalType(type)) return 'local-message';
      if (from === raft.id && (message.reject || !mayComeFromSelf(type))) return 'misrouted';
      if (isResponseType(type) && raft.tracker.find(from) === undefined) return 'peer-not-found';
      if (this.isQuiesced) this.wake();
    }
    return step(raft, message);
  }

  /**
   * Proposes commands, all in one round of messages. A leader appends them; a follower forwards them to the leader
   * unless that is disabled. The array must not be empty. Its elements are shared and must not be changed afterwards.
   */
  propose(data: readonly Uint8Array[]): ProposeResult {
    return this.proposeTyped(EntryType.Normal, data);
  }

  /**
   * Proposes a membership change. If the change is not allowed now, an empty entry is appended instead and the result
   * says why.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): ProposeResult {
    return change.kind === 'v1'
      ? this.proposeTyped(EntryType.ConfChange, [encodeConfChange(change)])
      : this.proposeTyped(EntryType.ConfChangeV2, [encodeConfChangeV2(change)]);
  }

  /**
   * Why a change does not fit the current configuration; undefined if it does. A leader checks every proposed change
   * itself. Hosts that disable this validation must check before they apply.
   */
  checkConfChange(change: ConfChange | ConfChangeV2): ConfChangeError | undefined {
    const changed = changeConfiguration(this.raft, asConfChangeV2(change));
    return changed.ok ? undefined : changed.error;
  }

  /**
   * Puts a committed membership change into effect. Call it on every node when the entry is applied, or with node id 0
   * if the host has cancelled the change.
   *
   * @param index of the entry. A snapshot takes effect when it is stepped. In asynchronous mode, entries handed out
   * earlier may be applied after it; their changes are already in the snapshot and are skipped.
   * @returns the configuration now in effect
   */
  applyConfChange(change: ConfChange | ConfChangeV2, index: number = Infinity): ConfState {
    const { raft } = this;
    return index <= raft.restoredIndex ? raft.tracker.configuration : applyConfChange(raft, change);
  }

  /**
   * Requests a read index (thesis, section 6.4) as leader or through the leader. A ReadState with this `context`
   * appears in a Ready once the read is confirmed; serve the read after applying its index. No ReadState appears if the
   * leader changes or a message is lost. `context` is any integer in [0, 2^52).
   *
   * @returns `no-leader` if there is no leader to ask, so that no ReadState will follow
   */
  readIndex(context: number): 'ok' | 'no-leader' {
    invariant(isNumber(context), () => `read context must be an integer in [0, 2^52), got ${context}`);
    this.local(createMessage({ type: MessageType.ReadIndex, to: this.raft.id, from: 0, context }));
    const canAsk = this.raft.role === Role.Leader || (this.raft.role === Role.Follower && this.raft.leader !== 0);
    return canAsk ? 'ok' : 'no-leader';
  }

  /** Asks the leader to transfer leadership to `to`. */
  transferLeadership(to: number): void {
    this.local(createMessage({ type: MessageType.TransferLeader, to: this.raft.id, from: to }));
  }

  /**
   * Makes a follower forget its leader before its lease ends, for hosts that know that the leader is gone. The follower
   * then grants votes, and follows the leader again if it hears from it. Does nothing with lease-based reads.
   */
  forgetLeader(): void {
    this.local(createMessage({ type: MessageType.ForgetLeader, to: this.raft.id, from: this.raft.id }));
  }

  /**
   * Like `forgetLeader`, if the host knows that the leader's process has died. The fixed part of the election timeout
   * counts as elapsed, since it only serves to detect that. The random part remains, so that not all followers campaign
   * at once (Raft paper, section 5.2). If the leader does send a message, this node follows it again with a full
   * timeout.
   *
   * @param waitTicks Replaces the random part, for a host that gives each follower a different wait.
   */
  leaderDied(waitTicks?: number): void {
    this.forgetLeader();
    const { raft } = this;
    if (raft.role !== Role.Follower || raft.leader !== 0) return;
    const elapsed = waitTicks === undefined ? raft.config.electionTicks : raft.randomizedElectionTicks - waitTicks;
    raft.electionElapsed = Math.max(raft.electionElapsed, elapsed);
  }

  /** Starts a campaign, as when the election timeout ends. */
  campaign(): void {
    this.local(createMessage({ type: MessageType.Hup, to: this.raft.id, from: this.raft.id }));
  }

  /** Reports that the last message to `id` was probably lost. A leader goes back to probing that node. */
  reportUnreachable(id: number): void {
    this.local(createMessage({ type: MessageType.Unreachable, to: this.raft.id, from: id }));
  }

  /**
   * Reports whether sending a snapshot to `id` succeeded. Call it for every MsgSnap; otherwise nothing more is sent to
   * that node.
   */
  reportSnapshot(id: number, status: 'success' | 'failure'): void {
    const type = MessageType.SnapStatus;
    this.local(createMessage({ type, to: this.raft.id, from: id, reject: status === 'failure' }));
  }

  /**
   * Founds a group. The log of each founding member begins with the same committed membership changes, one per peer.
   * Storage must be empty. All founders must pass the same peers in the same order.
   */
  bootstrap(peers: readonly BootstrapPeer[]): void {
    bootstrap(this.raft, peers);
  }

  /** Whether `ready()` would return any work. */
  hasReady(): boolean {
    return this.maker.hasReady();
  }

  /**
   * Returns all pending work. Each item is returned only once and must be done. In synchronous mode, call `advance()`
   * before the next `ready()`.
   */
  ready(): Ready {
    return this.maker.ready();
  }

  /** Synchronous mode: reports that the last Ready was written, sent and applied. */
  advance(): void {
    this.maker.advance();
  }

  /**
   * Stops the clock of an idle node: ticks do nothing, so there are no heartbeats and no elections. Refused unless
   * `canQuiesce` holds, and with lease-based reads, which need the clock.
   *
   * The host must ensure two things that this node cannot see. The hosts of all members are alive, and the host notices
   * when one dies. And the followers stop their clocks too, after confirming the leader's term and commit index, since
   * one that still ticks would campaign.
   *
   * Any message from a peer wakes the node before it is stepped. So does every call that needs the clock: propose,
   * readIndex, transferLeadership, forgetLeader, campaign, reportUnreachable and reportSnapshot. Responses from its own
   * storage do not.
   *
   * @returns whether the clock is stopped
   */
  quiesce(): boolean {
    const { raft } = this;
    if (this.isQuiesced) return true;
    if (!canQuiesce(raft)) return false;
    this.isQuiesced = true;
    raft.trace?.({ kind: TraceKind.Quiesced, id: raft.id });
    return true;
  }

  /**
   * Restarts the clock with a full election timeout. A leader sends heartbeats at once, since another node may have
   * woken its followers and its view of their activity is stale.
   */
  wake(): void {
    if (!this.isQuiesced) return;
    const { raft } = this;
    this.isQuiesced = false;
    raft.electionElapsed = 0;
    raft.heartbeatElapsed = 0;
    raft.trace?.({ kind: TraceKind.Woken, id: raft.id });
    if (raft.role === Role.Leader) broadcastHeartbeat(raft);
  }

  /**
   * Sets the election timeout to `ticks` until the next reset of the election clock. For tests, and for hosts that
   * stagger elections.
   */
  setElectionTimeout(ticks: number): void {
    invariant(
      Number.isSafeInteger(ticks) && ticks > 0,
      () => `election timeout must be a positive integer, got ${ticks}`,
    );
    this.raft.randomizedElectionTicks = ticks;
  }

  /** A copy of the state, for people and tests. */
  status(): Status {
    const { raft } = this;
    return {
      id: raft.id,
      role: raft.role,
      term: raft.term,
      vote: raft.vote,
      leader: raft.leader,
      commit: raft.log.commit,
      applied: raft.log.applied,
      firstIndex: raft.log.firstIndex,
      lastIndex: raft.log.lastIndex,
      transferee: raft.transferee,
      pendingConfIndex: raft.pendingConfIndex,
      configuration: raft.tracker.configuration,
      progress: raft.tracker.progress.map((progress) => progress.status()),
    };
  }

  private local(message: Message): StepResult {
    if (this.isQuiesced) this.wake();
    return step(this.raft, message);
  }

  private proposeTyped(type: EntryType, data: readonly Uint8Array[]): ProposeResult {
    invariant(data.length > 0, () => 'a proposal needs at least one command');
    if (this.isQuiesced) this.wake();
    return propose(this.raft, type, data);
  }
}

/**
 * The stored commit index is only a hint. Hosts write it together with later entries, so it may be behind a snapshot or
 * the applied index, both of which are committed. A log that ends before any of the three has lost committed entries.
 */
function restoreCommit(log: RaftLog, stored: number, applied: number): void {
  const commit = Math.max(log.commit, stored, applied);
  invariant(
    commit <= log.lastIndex,
    () =>
      `the stored log ends at ${log.lastIndex}, but ${stored} was committed and ${applied} applied: it was truncated`,
  );
  log.commit = commit;
  if (applied > 0) log.appliedTo(Math.max(log.applied, applied), 0);
}
