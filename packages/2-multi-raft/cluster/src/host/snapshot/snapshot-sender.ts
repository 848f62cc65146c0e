import {
  decodeError,
  type FlotillaError,
  isFlotillaError,
  notReady,
  unexpectedResponse,
} from '@flotilla/errors/internal';
import { createMessage, type Message, MessageType } from '@flotilla/raft-core';
import { delay } from '@flotilla/runtime';
import type { StoredSnapshot } from '@flotilla/storage';
import type { SnapshotStreamAnswer } from '@flotilla/wire/internal';
import { Semaphore } from '../async/task-queues.js';
import { asError, wrongLeader } from '../errors.js';
import { progressOf } from '../group-set/group-reports.js';
import type { Group } from '../group/group.js';
import { isOnDisk } from '../group/machine-checks.js';
import type { TransferProgress } from './catch-up-pace.js';
import { InterruptedTransfers } from './interrupted-transfers.js';
import { sendFrom } from './outgoing-transfer.js';
import type { SnapshotContext, SnapshotFiles } from './snapshot-files.js';
import { StreamedSnapshot } from './streamed-snapshot.js';
import { Throttle, transferAborted, withStepTimeout } from './throttle.js';
import { type TransferFault, TransferRetries } from './transfer-retries.js';

/** A MsgSnap, which asks for a snapshot to be sent. */
interface SnapshotRequest {
  readonly group: Group;
  readonly message: Message;
  /** Set if a stopped replica has asked for it. Otherwise it comes from the core, and only a leader may send it. */
  readonly isRebuild?: boolean;
}

/** The result of a transfer. `peerTerm` is 0 if the peer did not answer. No error: the peer has the snapshot. */
interface TransferEnd {
  readonly error: Error | undefined;
  readonly peerTerm: number;
  /** Whether this node could not take or read its snapshot. */
  readonly isOwnFault?: boolean;
}

/** What a sender needs of the `SnapshotTaker`. */
interface Taker {
  /** Stores a snapshot at `index` or later, unless a usable one is there. */
  provide(group: Group, index: number, base: number): Promise<void>;
  delivered(group: Group, peer: number, index: number): void;
}

interface Running {
  readonly group: number;
  /** The sending leader's term. */
  readonly term: number;
  readonly abort: AbortController;
  readonly retries: TransferRetries;
  /** Index of the snapshot that is being taken or read; undefined until then. */
  index: number | undefined;
  /** Undefined until the snapshot can be read. */
  source: StoredSnapshot | StreamedSnapshot | undefined;
  /** Undefined until the snapshot is being taken or read. */
  progress: TransferProgress | undefined;
}

const ACKNOWLEDGEMENT_POLL_MS = 10;

/**
 * Sends snapshots to peers that lag behind the log. Transfers are limited, throttled, checksummed and resumable. The
 * core gets a report of success or failure for every MsgSnap. A failure never stops the sending replica.
 */
export class SnapshotSender {
  readonly #context: SnapshotContext;
  readonly #files: SnapshotFiles;
  readonly #taker: () => Taker;
  readonly #interrupted: InterruptedTransfers;
  readonly #slots: Semaphore;
  readonly #throttle: Throttle;
  /** By group and peer. After a failure, the next attempt waits, and first asks for the peer's offset. */
  readonly #retries = new WeakMap<Group, Map<number, TransferRetries>>();
  readonly #running = new Map<string, Running>();
  readonly #ended = new Set<Promise<TransferEnd>>();

  constructor(context: SnapshotContext, files: SnapshotFiles, taker: () => Taker) {
    this.#taker = taker;
    this.#context = context;
    this.#files = files;
    this.#interrupted = new InterruptedTransfers(
      context.runtime,
      (group) => this.#pruneUnsent(group),
      (streamed) => this.#release(streamed),
    );
    this.#slots = new Semaphore(context.options.sendsMax);
    this.#throttle = new Throttle(context.runtime, context.options.bytesPerSecond);
  }

  /**
   * Sends the snapshot that a MsgSnap names, or a newer one, and reports the result. Does nothing if a transfer of the
   * same term is running. A transfer of an earlier term is aborted, and not reported.
   */
  async send(group: Group, message: Message): Promise<void> {
    if (this.#running.get(keyOf(group, message))?.term !== message.term) await this.#send({ group, message });
  }

  /**
   * Sends a snapshot at `index` or later to a peer whose replica has stopped. Resolves when that peer has stored it.
   */
  async sendToStopped(group: Group, to: number, index: number): Promise<void> {
    const { nodeId: from, raw, confState } = group;
    const snapshot = { index, term: 0, confState, data: new Uint8Array(0) };
    const message = createMessage({ type: MessageType.Snap, to, from, term: raw.term, snapshot });
    const { error } = await this.#send({ group, message, isRebuild: true });
    if (error !== undefined) throw error;
  }

  async #send(request: SnapshotRequest): Promise<TransferEnd> {
    const { group, message } = request;
    const key = keyOf(group, message);
    this.#running.get(key)?.abort.abort(transferAborted());
    const running: Running = {
      group: group.id,
      term: message.term,
      abort: new AbortController(),
      retries: this.#retriesOf(group, message.to),
      index: undefined,
      source: undefined,
      progress: undefined,
    };
    this.#running.set(key, running);
    const ended = this.#run(request, running);
    this.#ended.add(ended);
    const end = await ended;
    this.#ended.delete(ended);
    if (this.#running.get(key) !== running) {
      this.#release(streamedOf(running));
      return end;
    }
    this.#running.delete(key);
    if (isOnDisk(group.machine) && end.error === undefined && running.index !== undefined)
      this.#taker().delivered(group, message.to, running.index);
    if (isOnDisk(group.machine)) this.#keepIfResumable(request, running, end);
    this.#report(group, message.to, end);
    if (end.error === undefined) this.#retries.get(group)?.delete(message.to);
    else if (request.isRebuild !== true) stepAside(group, running.retries.nextSource(group, message.to));
    return end;
  }

  #keepIfResumable(request: SnapshotRequest, running: Running, { error }: TransferEnd): void {
    const { group, message } = request;
    const streamed = streamedOf(running);
    // The copy takes room, and so does the log after it. That is not worth it while either disk is full.
    const isFull = isFlotillaError(error, 'StorageFull') || this.#context.isSilent();
    const isWanted = error !== undefined && group.state === 'running' && maySend(request) && !isFull;
    const isWorthKeeping =
      streamed === undefined || (streamed.isReadable && streamed.size > 0 && !running.abort.signal.aborted);
    if (isWanted && isWorthKeeping && running.index !== undefined) {
      this.#interrupted.add(group, message.to, running.index, streamed);
    } else {
      this.#interrupted.forget(group.id, message.to);
      this.#release(streamed);
    }
    this.#pruneUnsent(group);
  }

  #retriesOf(group: Group, peer: number): TransferRetries {
    const byPeer = this.#retries.get(group) ?? new Map<number, TransferRetries>();
    const retries = byPeer.get(peer) ?? new TransferRetries();
    this.#retries.set(group, byPeer.set(peer, retries));
    return retries;
  }

  /** A machine on disk keeps snapshots only for its peers, or beyond its applied index, while it installs one. */
  #pruneUnsent(group: Group): void {
    if (group.state === 'running') this.#files.pruneSoon(group, group.appliedIndex);
  }

  #report(group: Group, peer: number, { error, peerTerm, isOwnFault }: TransferEnd): void {
    if (peerTerm > group.raw.term) {
      group.step(createMessage({ type: MessageType.HeartbeatResp, to: group.nodeId, from: peer, term: peerTerm }));
    }
    group.reportSnapshot(peer, error === undefined ? 'success' : 'failure');
    if (error !== undefined) this.#context.failed();
    this.#context.groups.set.observers.snapshotSent(group.id, peer, error, isOwnFault);
  }

  /**
   * Index of the oldest snapshot of the group that is being sent; Infinity if none is. Its file, and the log after it,
   * must be kept.
   */
  oldestSending(group: number): number {
    let oldest = this.#interrupted.oldest(group);
    for (const running of this.#running.values()) {
      if (running.group === group && running.index !== undefined) oldest = Math.min(oldest, running.index);
    }
    return oldest;
  }

  /** The index after which the transfers of a group need its log; Infinity if none does. */
  neededAfter(group: Group): number {
    const interrupted = this.#interrupted.oldest(group.id, group.log.firstIndex() - 1);
    return Math.min(interrupted, ...this.#continuedByLog(group).map(({ index = Infinity }) => index));
  }

  /** How far the running transfers have come that need the group's log. */
  progressOf(group: Group): TransferProgress[] {
    return this.#continuedByLog(group).flatMap(({ progress }) => progress ?? []);
  }

  /** The running transfers of a group, except those whose snapshot the log has moved past. */
  #continuedByLog({ id, log }: Group): Running[] {
    return [...this.#running.values()].filter(
      ({ group, index, source }) =>
        group === id && index !== undefined && (source === undefined || index + 1 >= log.firstIndex()),
    );
  }

  /** Whether a snapshot of the group is being written for a peer, or sent. */
  isSending(group: number): boolean {
    return [...this.#running.values()].some((running) => running.group === group && running.index !== undefined);
  }

  async #run(request: SnapshotRequest, running: Running): Promise<TransferEnd> {
    const { runtime, options } = this.#context;
    const { retries, abort } = running;
    try {
      // A stopped replica makes its own pauses.
      if (retries.hasFailed && request.isRebuild !== true)
        await delay(runtime, retries.pauseMs(options.retryPauseMs), abort.signal);
      const startMs = runtime.now();
      const answer = await this.#slots.run(() => this.#transfer(request, running));
      if (answer.status === 'installed') {
        const streamed = streamedOf(running);
        if (streamed !== undefined) await this.#untilAcknowledged(request, streamed.title.index, abort.signal);
        return { error: undefined, peerTerm: answer.term };
      }
      const error = refusalIn(answer, request.message.to);
      if (isFlotillaError(error, 'StorageFull')) retries.foundNoRoom(runtime.now() - startMs);
      else retries.failed('refused');
      return { error, peerTerm: answer.term };
    } catch (error) {
      const fault = this.#faultOf(request, running, error);
      retries.failed(fault);
      // A stream that stalls may be the fault of either side.
      const isOwnFault = fault === 'late' || (fault === 'source' && !isFlotillaError(error, 'Timeout'));
      return { error: asError(error), peerTerm: 0, isOwnFault };
    }
  }

  #faultOf(request: SnapshotRequest, { source, abort }: Running, error: unknown): TransferFault {
    if (abort.signal.aborted || !maySend(request)) return 'other';
    const isTimeout = isFlotillaError(error, 'Timeout');
    if (source === undefined) return isTimeout ? 'late' : 'source';
    const isReadable =
      source instanceof StreamedSnapshot
        ? source.isReadable
        : this.#files.usable(source.group, source.index) !== undefined;
    return isTimeout || !isReadable ? 'source' : 'other';
  }

  async #transfer(request: SnapshotRequest, running: Running): Promise<SnapshotStreamAnswer> {
    const { group, message } = request;
    // Any other machine on disk must get no checkpoint while it is read, so its log would grow for the whole transfer.
    const isStreamed = group.machine.runningAhead !== undefined;
    if (isStreamed) running.source = this.#interrupted.takeStreamed(group, message.to);
    running.index = streamedOf(running)?.title.index;
    // A replica that has stopped may begin with an empty folder.
    const partial = request.isRebuild === true ? undefined : group.machine.runningAhead?.partialSnapshots;
    const base = partial === undefined ? 0 : await partial.baseOf(message.to);
    const { signal } = running.abort;
    const checkMaySend = (): void => {
      if (!maySend(request)) throw lostLeadership(group.id);
    };
    signal.throwIfAborted();
    checkMaySend();
    const source = isStreamed
      ? this.#streamedFor(request, running, base)
      : await this.#storedFor(request, running, base);
    const progress = progressAtStart(group, source);
    [running.source, running.index, running.progress] = [source, progress.index, progress];
    const parts = { context: this.#context, files: this.#files, throttle: this.#throttle };
    const transfer = { ...parts, group, message, source, signal, progress, checkMaySend };
    let offset = 0;
    // A streamed snapshot cannot be read again, so the peer may refuse it before its first byte is read.
    if (running.retries.hasFailed || isStreamed) {
      const held = await sendFrom(transfer, undefined);
      if (held.status !== 'resume') return held;
      offset = held.offset;
      running.retries.peerHas(offset);
      running.progress = transfer.progress = { ...progress, sentBytes: offset };
    }
    const answer = await sendFrom(transfer, offset);
    if (answer.status !== 'resume' || answer.offset > source.size) return answer;
    return sendFrom(transfer, answer.offset);
  }

  /** The snapshot of the interrupted transfer, if that still serves the peer, or else one of the present state. */
  #streamedFor({ group, message, isRebuild }: SnapshotRequest, running: Running, base: number): StreamedSnapshot {
    const resumed = streamedOf(running);
    const least = isRebuild === true ? (message.snapshot?.index ?? 0) : 0;
    if (resumed !== undefined && resumed.title.base <= base && resumed.title.index >= least) return resumed;
    this.#release(resumed);
    [running.source, running.index] = [undefined, undefined];
    return this.#files.stream(group, base);
  }

  /**
   * Waits until the core has heard which snapshot the peer has stored. Told of success before that, it would assume
   * the older one that it has named. The log may have moved past that one, and the whole transfer would begin again.
   */
  async #untilAcknowledged({ group, message }: SnapshotRequest, index: number, signal: AbortSignal): Promise<void> {
    const { runtime, options } = this.#context;
    // A peer that has acknowledged stays in that state if it needs another snapshot.
    const isAwaited = (): boolean =>
      progressOf(group).get(message.to)?.state === 'snapshot' && group.raw.match(message.to) < index;
    const untilMs = runtime.now() + options.stallTimeoutMs;
    while (isAwaited() && runtime.now() < untilMs) await delay(runtime, ACKNOWLEDGEMENT_POLL_MS, signal);
  }

  #release(streamed: StreamedSnapshot | undefined): void {
    streamed?.release().catch(this.#context.failed);
  }

  /** The stored snapshot that the peer needs. It is taken now if there is none, or if it could not be read. */
  async #storedFor(request: SnapshotRequest, running: Running, base: number): Promise<StoredSnapshot> {
    const { group, message } = request;
    const named = message.snapshot?.index ?? 0;
    const least = Math.max(
      this.#interrupted.resumable(group, message.to) ?? named,
      request.isRebuild === true ? named : 0,
    );
    running.index = least;
    running.progress = { index: least, totalBytes: Infinity, sentBytes: 0 };
    try {
      await this.#whileWriting(group, this.#taker().provide(group, least, base), running);
    } catch (error) {
      // There is nothing to resume, so the log need not be kept. A snapshot that is only late may still come.
      if (!isFlotillaError(error, 'Timeout')) running.index = undefined;
      throw error;
    }
    const stored = this.#files.usableFor(group, least, base);
    if (stored === undefined) throw notReady(`group ${group.id} has no snapshot at entry ${least} on this node`);
    return stored;
  }

  /** Waits for a snapshot for as long as it grows. After a Timeout it goes on, and the next attempt waits for it. */
  async #whileWriting(group: Group, writing: Promise<void>, { retries, abort: { signal } }: Running): Promise<void> {
    const { runtime, options } = this.#context;
    const patienceMs = retries.patienceMs(options.stallTimeoutMs);
    let hasEnded = false;
    const ended = writing.finally(() => (hasEnded = true));
    for (;;) {
      const before = this.#files.writtenBytes(group.id);
      try {
        return await withStepTimeout(runtime, 'taking a snapshot', patienceMs, signal, ended);
      } catch (error) {
        if (hasEnded || signal.aborted || this.#files.writtenBytes(group.id) === before) throw error;
      }
    }
  }

  /** The disk is full: removes the snapshots that wait for a transfer to resume. */
  freeRoom(): void {
    this.#interrupted.expireAll();
  }

  /** Aborts the transfers of a group. */
  drop(group: number): void {
    this.#interrupted.drop(group);
    for (const running of this.#running.values()) if (running.group === group) running.abort.abort(transferAborted());
  }

  /** Aborts all transfers, and resolves when they have ended. */
  async stop(): Promise<void> {
    this.#interrupted.stop();
    for (const { abort } of this.#running.values()) abort.abort(transferAborted());
    await Promise.all(this.#ended);
  }
}

function keyOf(group: Group, { to }: Message): string {
  return `${group.id}/${to}`;
}

function streamedOf({ source }: Running): StreamedSnapshot | undefined {
  return source instanceof StreamedSnapshot ? source : undefined;
}

function progressAtStart({ machine }: Group, source: StoredSnapshot | StreamedSnapshot): TransferProgress {
  if (!(source instanceof StreamedSnapshot)) return { index: source.index, totalBytes: source.size, sentBytes: 0 };
  return { index: source.title.index, totalBytes: source.title.restoredBytes + (machine.bytes ?? 0), sentBytes: 0 };
}

function maySend({ group, isRebuild }: SnapshotRequest): boolean {
  return isRebuild === true ? group.state === 'running' : group.isLeader;
}

/** If the successor does not take over, this node stays the leader and tries again. */
function stepAside(group: Group, successor: number | undefined): void {
  if (successor !== undefined)
    group.requests.addTransfer(successor, { done: () => undefined, failed: () => undefined });
}

function refusalIn(answer: SnapshotStreamAnswer, peer: number): Error {
  if (answer.status === 'refused') return decodeError(answer.error);
  return unexpectedResponse(`node ${peer}`, `node ${peer} repeatedly asked to resume the transfer of a snapshot`);
}

function lostLeadership(group: number): FlotillaError<'NotLeader'> {
  return wrongLeader({ group }, `this node no longer leads group ${group}; its snapshot transfer was aborted`);
}
