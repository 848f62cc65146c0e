import type { Watch, WatchBatch } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { notReady, timedOut } from '@flotilla/errors/internal';
import { decodeCursor, encodeCursor } from '@flotilla/kv/internal/protocol';
import { onAbort, type Runtime, type Timer } from '@flotilla/runtime';
import * as v from 'valibot';
import { type EventStream, jsonLine, READER_MS, reply } from '../exchange.js';
import { errorJson } from '../refusals.js';
import { type Route, route } from '../route.js';
import type { Visitor } from '../visitors.js';
import { described, flag, given, integer, KEYSPACE, NOT_EMPTY, optional, SELECTOR, selectorInUrl } from './fields.js';

/** Below the idle timeouts of common proxies, in ms. */
const KEEP_ALIVE_MS = 15_000;
const START_MS = 10_000;
/** A stream ends when one of its groups was out of reach for this long, in ms. An election takes less. */
const CUT_OFF_MS = 5_000;
/** A day. */
const DURATION_MS_MAX = 86_400_000;

export const WATCH_ROUTE: Route = route({
  id: 'watch',
  method: 'GET',
  path: '/v1/watch',
  summary: 'Streams changes as server-sent events: ready, then put and delete, and error before an end.',
  input: v.strictObject({
    ...SELECTOR,
    keyspace: KEYSPACE,
    cursor: optional(NOT_EMPTY, 'Starts right after the range or event that gave this cursor or id.'),
    startRevision: optional(integer(1), 'The first revision to deliver. The keys must be in one group.'),
    durationMs: optional(integer(1, DURATION_MS_MAX), 'Ends the stream after this time (default: never).'),
    prevKv: flag('Includes the previous pair in each event.'),
  }),
  headers: { 'last-event-id': described(v.string(), 'Resumes after this event. It overrides the start in the URL.') },
  answer: 'events',
  async run({ request, visitor, db, input }) {
    const selector = selectorInUrl(input);
    const cursor = request.header('last-event-id') || input.cursor;
    const start = cursor === undefined ? given({ startRevision: input.startRevision }) : { cursor };
    const leave = visitor.gate?.open('watches');
    const stay = visitor.abortAtTokenEnd();
    if (leave !== undefined) onAbort(stay.signal, leave);
    const timer = visitor.runtime.setTimer(START_MS, () => stay.abort(timedOut('starting the watch', START_MS)));
    const onConnection = abortWhenCutOff(visitor.runtime, stay);
    try {
      const watch = db.watch(selector, {
        ...start,
        ...given({ prevKv: input.prevKv }),
        signal: stay.signal,
        onConnection,
      });
      await watch.started;
      const end = input.durationMs && visitor.runtime.setTimer(input.durationMs, () => watch.close());
      if (end) onAbort(stay.signal, () => end.cancel());
      const answer = reply(200, 'text/event-stream; charset=utf-8', new WatchStream(watch, visitor, stay));
      // Otherwise nginx, and middleware that compresses, hold the events back.
      answer.headers['x-accel-buffering'] = 'no';
      answer.headers['cache-control'] = 'no-store, no-transform';
      return answer;
    } catch (error) {
      stay.abort(error);
      throw reasonOf(stay, error);
    } finally {
      timer.cancel();
    }
  },
});

/** Keep-alives from a server that is cut off would tell the reader that nothing changes. */
function abortWhenCutOff(runtime: Runtime, stream: AbortController): (isConnected: boolean) => void {
  let timer: Timer | undefined;
  const abort = (): void =>
    stream.abort(notReady('this server cannot reach the keys; resume the watch on another one'));
  onAbort(stream.signal, () => timer?.cancel());
  return (isConnected) => {
    timer?.cancel();
    if (!isConnected && !stream.signal.aborted) timer = runtime.setTimer(CUT_OFF_MS, abort);
  };
}

/** The watch itself would only say that it was aborted. */
function reasonOf({ signal }: AbortController, error: unknown): unknown {
  return isFlotillaError(signal.reason) ? signal.reason : error;
}

/** A watch as server-sent events. While nothing is read, the watch pauses, and resumes from the history. */
class WatchStream implements EventStream {
  readonly #watch: Watch;
  readonly #batches: AsyncIterator<WatchBatch>;
  readonly #visitor: Visitor;
  readonly #runtime: Runtime;
  readonly #stay: AbortController;
  /** The position of all that was sent. Undefined before the first event. */
  #cursor: string | undefined;
  #pending: Promise<string | undefined> | undefined;
  /** Wakes the call that waits for `#pending`. */
  #wake: (() => void) | undefined;
  #hasRead = false;
  #timer: Timer | undefined;
  #hasEnded = false;

  constructor(watch: Watch, visitor: Visitor, stay: AbortController) {
    this.#watch = watch;
    this.#batches = watch[Symbol.asyncIterator]();
    this.#visitor = visitor;
    this.#runtime = visitor.runtime;
    this.#stay = stay;
    this.#expectReader();
  }

  async next(): Promise<string | undefined> {
    if (this.#hasEnded) return undefined;
    this.#timer?.cancel();
    const text = this.#cursor === undefined ? this.#ready() : await this.#eventsOrKeepAlive();
    this.#timer?.cancel();
    if (!this.#hasEnded) this.#expectReader();
    return text;
  }

  close(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#stay.abort();
  }

  #expectReader(): void {
    this.#timer = this.#runtime.setTimer(READER_MS, () => this.#stay.abort(timedOut('reading the events', READER_MS)));
  }

  #ready(): string {
    this.#cursor = this.#watch.cursor as string;
    return `event: ready\nid: ${this.#cursor}\ndata: {}\n\n`;
  }

  /** The keep-alive also asks for progress, so that the id of a quiet watch does not fall behind a compaction. */
  async #eventsOrKeepAlive(): Promise<string | undefined> {
    const pending = (this.#pending ??= this.#read().finally(() => {
      this.#hasRead = true;
      this.#wake?.();
    }));
    if (!this.#hasRead) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#timer = this.#runtime.setTimer(KEEP_ALIVE_MS, resolve);
      });
    }
    if (this.#hasRead) {
      [this.#pending, this.#hasRead] = [undefined, false];
      return pending;
    }
    this.#watch.requestProgress();
    return ': keep-alive\n\n';
  }

  async #read(): Promise<string | undefined> {
    try {
      let step = await this.#batches.next();
      while (step.done !== true && this.#isNothingNew(step.value)) step = await this.#batches.next();
      // Batches that were buffered must not outlive the token.
      await this.#visitor.gate?.recheck();
      if (step.done !== true) return this.#eventsOf(step.value);
      this.close();
      return undefined;
    } catch (error) {
      if (this.#hasEnded) return undefined;
      const reason = reasonOf(this.#stay, error);
      this.close();
      return `event: error\ndata: ${jsonLine(errorJson(reason))}\n\n`;
    }
  }

  #isNothingNew({ events }: WatchBatch): boolean {
    return events.length === 0 && this.#watch.cursor === this.#cursor;
  }

  /** Only the last event of a revision has an id, so that no reader resumes in the middle of a transaction. */
  #eventsOf({ group, events }: WatchBatch): string {
    const before = this.#cursor as string;
    const after = (this.#cursor = this.#watch.cursor as string);
    if (events.length === 0) return `id: ${after}\n\n`;
    const blocks = events.map(({ type, kv, prevKv }, at) => {
      const following = events[at + 1]?.kv.modRevision;
      const id = following === undefined ? after : following > kv.modRevision && moved(before, group, kv.modRevision);
      return `event: ${type}\n${id === false ? '' : `id: ${id}\n`}data: ${jsonLine({ ...kv.toJSON(), prevKv })}\n\n`;
    });
    return blocks.join('');
  }
}

/** A cursor with another position in one group. */
function moved(text: string, group: number, revision: number): string {
  const cursor = decodeCursor(text, undefined);
  const positions = [...cursor.positions.filter((each) => each.group !== group), { group, revision }];
  return encodeCursor({ ...cursor, positions: positions.sort((a, b) => a.group - b.group) });
}
