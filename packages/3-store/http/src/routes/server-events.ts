// What all streams of server-sent events share: limits, keep-alives, and their end with the token.
import { isFlotillaError, notReady, timedOut } from '@flotilla/errors/internal';
import { onAbort, type Runtime, type Timer } from '@flotilla/runtime';
import { type EventStream, jsonLine, READER_MS, type Reply, reply } from '../exchange.js';
import { errorJson } from '../refusals.js';
import type { Visitor } from '../visitors.js';
import { integer, optional, type Optional } from './fields.js';

/** Below the idle timeouts of common proxies, in ms. */
const KEEP_ALIVE_MS = 15_000;
/** How soon a quiet stream passes on what `idle` has, in ms. An erasure compacts soon after a watch's progress. */
const IDLE_MS = 1_000;
const START_MS = 10_000;
/** A stream ends when one of its groups was out of reach for this long, in ms. An election takes less. */
const CUT_OFF_MS = 5_000;
/** A day. */
const DURATION_MS_MAX = 86_400_000;

export const DURATION: Optional<number> = optional(
  integer(1, DURATION_MS_MAX),
  'Ends the stream after this time (default: never).',
);

/** Makes the text of a stream. */
export interface Events {
  readonly first: string;
  /** Undefined at the end. */
  read(): Promise<string | undefined>;
  /** Makes `read` come to its end. */
  end(): void;
  /** Text to send while there are no events, with a keep-alive. */
  idle?(): string;
}

type Start = (options: {
  readonly signal: AbortSignal;
  readonly onConnection: (isConnected: boolean) => void;
}) => Promise<Events | Reply>;

/** Answers with a stream, which counts as a watch. `start` may give another reply in its place. */
export async function streamReply(visitor: Visitor, durationMs: number | undefined, start: Start): Promise<Reply> {
  const { runtime } = visitor;
  const leave = visitor.gate?.open('watches');
  const stay = visitor.abortAtTokenEnd();
  if (leave !== undefined) onAbort(stay.signal, leave);
  const timer = runtime.setTimer(START_MS, () => stay.abort(timedOut('starting the watch', START_MS)));
  try {
    const events = await start({ signal: stay.signal, onConnection: abortWhenCutOff(runtime, stay) });
    if ('status' in events) {
      stay.abort();
      return events;
    }
    const end = durationMs && runtime.setTimer(durationMs, () => events.end());
    if (end) onAbort(stay.signal, () => end.cancel());
    const answer = reply(200, 'text/event-stream; charset=utf-8', new ServerEvents(events, visitor, stay));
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
}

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

/** The source itself would only say that it was aborted. */
function reasonOf({ signal }: AbortController, error: unknown): unknown {
  return isFlotillaError(signal.reason) ? signal.reason : error;
}

/** Reads events only as fast as the reader takes them. */
class ServerEvents implements EventStream {
  readonly #events: Events;
  readonly #visitor: Visitor;
  readonly #runtime: Runtime;
  readonly #stay: AbortController;
  #hasBegun = false;
  #pending: Promise<string | undefined> | undefined;
  /** Wakes the call that waits for `#pending`. */
  #wake: (() => void) | undefined;
  #hasRead = false;
  #timer: Timer | undefined;
  #hasEnded = false;

  constructor(events: Events, visitor: Visitor, stay: AbortController) {
    this.#events = events;
    this.#visitor = visitor;
    this.#runtime = visitor.runtime;
    this.#stay = stay;
    this.#expectReader();
  }

  async next(): Promise<string | undefined> {
    if (this.#hasEnded) return undefined;
    this.#timer?.cancel();
    const text = this.#hasBegun ? await this.#eventsOrKeepAlive() : this.#events.first;
    this.#hasBegun = true;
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

  async #eventsOrKeepAlive(): Promise<string | undefined> {
    const pending = (this.#pending ??= this.#read().finally(() => {
      this.#hasRead = true;
      this.#wake?.();
    }));
    const pauseMs = this.#events.idle === undefined ? KEEP_ALIVE_MS : IDLE_MS;
    for (let quietMs = 0; !this.#hasRead; quietMs += pauseMs) {
      const idle = quietMs === 0 ? '' : (this.#events.idle?.() ?? '');
      if (idle !== '' || quietMs >= KEEP_ALIVE_MS) return `: keep-alive\n\n${idle}`;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#timer = this.#runtime.setTimer(pauseMs, resolve);
      });
    }
    [this.#pending, this.#hasRead] = [undefined, false];
    return pending;
  }

  async #read(): Promise<string | undefined> {
    try {
      const text = await this.#events.read();
      // Events that were buffered must not outlive the token.
      await this.#visitor.gate?.recheck();
      if (text === undefined) this.close();
      return text;
    } catch (error) {
      if (this.#hasEnded) return undefined;
      const reason = reasonOf(this.#stay, error);
      this.close();
      return `event: error\ndata: ${jsonLine(errorJson(reason))}\n\n`;
    }
  }
}
