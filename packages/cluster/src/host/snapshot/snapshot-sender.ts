import { decodeError, FlotillaError } from '@flotilla/errors';
import { createMessage, type Message } from '@flotilla/raft-core';
import { backoffMs, delay, type Runtime } from '@flotilla/runtime';
import type { SnapshotStore, StoredSnapshot } from '@flotilla/storage';
import {
  decodeSnapshotStreamAnswer,
  encodeSnapshotStreamHeader,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from '@flotilla/wire';
import { Lanes } from '../async/task-queues.js';
import type { Group } from '../group/group.js';
import type { PeerNetwork } from '../peers/peer-network.js';
import { chunkHeader } from './chunk-framing.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { Throttle, transferAborted, within } from './throttle.js';

/** A leader's MsgSnap: its receiver needs a snapshot. */
export interface SnapshotRequest {
  readonly group: Pick<Group, 'id' | 'incarnation' | 'isLeader'>;
  readonly message: Message;
  /** The cluster epoch; asked for each stream. */
  readonly epoch: () => number;
}

/** Options for a `SnapshotSender`. */
export interface SnapshotSenderParts {
  readonly runtime: Runtime;
  readonly store: SnapshotStore;
  readonly peers: PeerNetwork;
  readonly options: SnapshotOptions;
  /** The newest complete snapshot of a group. */
  newest(group: number): StoredSnapshot | undefined;
}

/** The result of a transfer. `peerTerm` is 0 if the peer did not answer. No error: the peer has the snapshot. */
export interface TransferEnd {
  readonly error: Error | undefined;
  readonly peerTerm: number;
}

interface Running {
  readonly group: number;
  /** The sending leader's term. */
  readonly term: number;
  readonly abort: AbortController;
  /** Index of the snapshot that is being read; undefined until then. */
  index: number | undefined;
}

/** The longest pause, in pauses after a first failure. */
const PAUSE_GROWTH_MAX = 64;

/**
 * Streams snapshots to peers that lag behind the log. Transfers are limited, throttled, checksummed and resumable. The
 * core gets a report of success or failure for every MsgSnap.
 */
export class SnapshotSender {
  readonly #parts: SnapshotSenderParts;
  readonly #lanes: Lanes;
  readonly #throttle: Throttle;
  /**
   * Consecutive failures by group and peer: they make the next attempt wait, and ask first what the peer holds already.
   */
  readonly #failures = new Map<string, number>();
  readonly #running = new Map<string, Running>();
  readonly #ended = new Set<Promise<TransferEnd>>();

  constructor(parts: SnapshotSenderParts) {
    this.#parts = parts;
    this.#lanes = new Lanes(parts.options.sendsMax);
    this.#throttle = new Throttle(parts.runtime, parts.options.bytesPerSecond);
  }

  /**
   * Sends the snapshot that a MsgSnap names, or a newer one, and resolves when the transfer ends. Resolves to undefined
   * if a transfer of the same term is already running, or if one of a later term replaces this one.
   */
  async send(request: SnapshotRequest): Promise<TransferEnd | undefined> {
    const { group, message } = request;
    const key = `${group.id}/${message.to}`;
    const before = this.#running.get(key);
    if (before !== undefined && before.term === message.term) return undefined;
    before?.abort.abort(transferAborted());
    const running: Running = { group: group.id, term: message.term, abort: new AbortController(), index: undefined };
    this.#running.set(key, running);
    const ended = this.#run(request, key, running);
    this.#ended.add(ended);
    const end = await ended;
    this.#ended.delete(ended);
    if (this.#running.get(key) !== running) return undefined;
    this.#running.delete(key);
    return end;
  }

  /**
   * Index of the oldest snapshot of the group that is being sent: neither its file nor the log behind it should go
   * meanwhile.
   */
  oldestSending(group: number): number {
    let oldest = Infinity;
    for (const running of this.#running.values()) {
      if (running.group === group && running.index !== undefined) oldest = Math.min(oldest, running.index);
    }
    return oldest;
  }

  async #run(request: SnapshotRequest, key: string, running: Running): Promise<TransferEnd> {
    const { signal } = running.abort;
    const failures = this.#failures.get(key) ?? 0;
    try {
      if (failures > 0) await delay(this.#parts.runtime, this.#pauseMs(failures), signal);
      const answer = await this.#lanes.run(() => this.#transfer(request, failures > 0, running));
      if (answer.status === 'installed') {
        this.#failures.delete(key);
        return { error: undefined, peerTerm: answer.term };
      }
      this.#failures.set(key, failures + 1);
      return { error: refusalIn(answer, request.message.to), peerTerm: answer.term };
    } catch (error) {
      this.#failures.set(key, failures + 1);
      return { error: error instanceof Error ? error : new Error(String(error)), peerTerm: 0 };
    }
  }

  #pauseMs(failures: number): number {
    const { retryPauseMs } = this.#parts.options;
    return backoffMs({ firstMs: retryPauseMs, maxMs: PAUSE_GROWTH_MAX * retryPauseMs }, failures);
  }

  async #transfer(request: SnapshotRequest, askFirst: boolean, running: Running): Promise<SnapshotStreamAnswer> {
    const { group, message } = request;
    const { signal } = running.abort;
    const stored = this.#parts.newest(group.id);
    if (stored === undefined || stored.index < (message.snapshot?.index ?? 0)) {
      throw new FlotillaError('Internal', {
        message: `the snapshot of group ${group.id} that node ${message.to} needs is not stored`,
        details: { reason: 'snapshot not stored' },
      });
    }
    running.index = stored.index;
    let offset = 0;
    if (askFirst) {
      const held = await this.#stream(request, stored, undefined, signal);
      if (held.status !== 'resume') return held;
      offset = held.offset;
    }
    const answer = await this.#stream(request, stored, offset, signal);
    if (answer.status !== 'resume' || answer.offset > stored.size) return answer;
    return this.#stream(request, stored, answer.offset, signal);
  }

  /**
   * Opens a stream, sends the content from `offset` on (none of it where undefined, which asks what the peer holds),
   * and gives the answer.
   */
  async #stream(
    request: SnapshotRequest,
    stored: StoredSnapshot,
    offset: number | undefined,
    signal: AbortSignal,
  ): Promise<SnapshotStreamAnswer> {
    const { peers, store, runtime, options } = this.#parts;
    const { group, message } = request;
    const header = encodeSnapshotStreamHeader(headerOf(request, stored, offset ?? 0));
    const step = <T>(promise: Promise<T>): Promise<T> =>
      within(runtime, 'transfer of a snapshot', options.stallTimeoutMs, signal, promise);
    const stream = await step(peers.openSnapshotStream(message.to, header, signal));
    try {
      if (offset !== undefined) {
        for await (const piece of store.read(stored, { offset, reuse: true })) {
          for (let at = 0; at < piece.length; at += options.chunkBytes) {
            if (!group.isLeader) throw notLeadingAnyMore(group.id);
            const chunk = piece.subarray(at, at + options.chunkBytes);
            await this.#throttle.take(chunk.length, signal);
            await step(Promise.all([stream.write(chunkHeader(chunk)), stream.write(chunk)]));
          }
        }
      }
      return decodeSnapshotStreamAnswer(await step(stream.finish()));
    } catch (error) {
      stream.abort(error instanceof Error ? error : new Error(String(error)));
      throw error;
    }
  }

  /** Aborts the transfers of a group. */
  drop(group: number): void {
    for (const running of this.#running.values()) if (running.group === group) running.abort.abort(transferAborted());
  }

  /** Aborts all transfers, and resolves when they have ended. */
  async stop(): Promise<void> {
    for (const { abort } of this.#running.values()) abort.abort(transferAborted());
    await Promise.all(this.#ended);
  }
}

function headerOf(
  { group, message, epoch }: SnapshotRequest,
  stored: StoredSnapshot,
  offset: number,
): SnapshotStreamHeader {
  const { index, term, confState, size, checksum } = stored;
  const { type, to, from } = message;
  const snapshot = { index, term, confState, data: new Uint8Array(0) };
  return {
    clusterEpoch: epoch(),
    group: group.id,
    incarnation: group.incarnation,
    message: createMessage({ type, to, from, term: message.term, snapshot }),
    size,
    checksum,
    offset,
  };
}

function refusalIn(answer: SnapshotStreamAnswer, peer: number): Error {
  if (answer.status === 'refused') return decodeError(answer.error);
  return new FlotillaError('UnexpectedResponse', {
    message: `node ${peer} repeatedly asked to resume the transfer of a snapshot`,
    details: { from: `node ${peer}` },
  });
}

function notLeadingAnyMore(group: number): FlotillaError<'NotLeader'> {
  return new FlotillaError('NotLeader', {
    message: `this node no longer leads group ${group}; its snapshot transfer was aborted`,
    details: { group },
  });
}
