import { randomUUID } from 'node:crypto';
import { type ErrorCode, FlotillaError, type Outcome } from '@flotilla/errors';
import { sleep } from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import type { Member } from '../processes/member.js';
import type { Testbed } from '../processes/testbed.js';

/** Time limit for one request, in ms. A paused server never answers. */
const ATTEMPT_MS = 3_000;
const RETRY_MS = 25;
const OVERLOADED_MS = 1_000;
/** Statuses that faults and limits explain. */
const TEMPORARY: ReadonlySet<number> = new Set([429, 503, 504, 507]);

/** What happened over HTTP. The counts show whether the faults had anything to break. */
export interface HttpCounts {
  /** Requests that got a result. */
  answered: number;
  /** Writes in flight on a server when it was killed or stopped. */
  interrupted: number;
  /** Writes that got their result by a repeat with the same `Idempotency-Key`. */
  repeated: number;
  /** Writes that failed with the outcome `definite`. */
  refused: number;
  events: number;
  /** Streams of events that began with a `Last-Event-ID`. */
  resumed: number;
}

export function noHttpCounts(): HttpCounts {
  return { answered: 0, interrupted: 0, repeated: 0, refused: 0, events: 0, resumed: 0 };
}

/** A result: a success, a missing key, or a condition that did not hold. */
export interface Answer {
  readonly status: number;
  readonly etag: string | null;
  readonly text: string;
}

interface ErrorBody {
  readonly error: { readonly code: ErrorCode; readonly message: string; readonly outcome: Outcome };
}

/** Options for `Caller`. */
export interface CallerOptions {
  readonly fleet: Testbed;
  readonly token: string;
  readonly prng: Prng;
  readonly counts: HttpCounts;
  /** Ends the repeats. */
  readonly signal: AbortSignal;
}

/** Calls the HTTP API with `fetch` and a token, each time on another server. */
export class Caller {
  readonly #options: CallerOptions;
  #server: Member | undefined;

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  /**
   * Sends a request until it has a result. Resolves to an error only if no attempt can have been applied. Rejects if
   * the answer is one that no fault explains.
   */
  async send(
    method: string,
    path: string,
    body?: string,
    headers: Record<string, string> = {},
  ): Promise<Answer | FlotillaError> {
    const { counts, signal } = this.#options;
    const isWrite = method !== 'GET';
    const request = { method, body: body ?? null, headers: { ...headers } };
    if (isWrite) request.headers['idempotency-key'] = randomUUID();
    for (let isRepeat = false; ; isRepeat = true) {
      const result = await this.#attempt(path, request);
      if (result !== undefined && !(result instanceof FlotillaError)) {
        counts.answered++;
        if (isWrite && isRepeat) counts.repeated++;
        return result;
      }
      // Each attempt counts for the rate, so quick repeats of a write that is over its limit would never get through.
      await sleep(isRepeat && result?.code === 'Overloaded' ? OVERLOADED_MS : RETRY_MS);
      // A refused repeat says nothing about the attempts before it.
      if (result?.outcome === 'definite' && !isRepeat) {
        if (isWrite) counts.refused++;
        return result;
      }
      if (signal.aborted) throw new Error(`${method} ${path} never got a result: ${result?.message ?? 'no answer'}`);
    }
  }

  /** Opens a stream on another server. Undefined if that server cannot answer now. */
  async open(path: string, headers: Record<string, string>, signal: AbortSignal): Promise<Response | undefined> {
    const response = await this.#fetch(this.#nextServer(), path, { headers, signal }).catch(() => undefined);
    if (response === undefined || response.ok) return response;
    const text = await response.text().catch(() => '');
    if (TEMPORARY.has(response.status)) return undefined;
    throw new Error(`GET ${path} got ${response.status} ${text}`);
  }

  /** Undefined if there is no answer. */
  async #attempt(path: string, request: Request): Promise<Answer | FlotillaError | undefined> {
    const server = this.#nextServer();
    const { child } = server.process;
    const wasUp = server.isRunning && !child.killed;
    let answer: Answer;
    try {
      const response = await this.#fetch(server, path, { ...request, signal: AbortSignal.timeout(ATTEMPT_MS) });
      answer = { status: response.status, etag: response.headers.get('etag'), text: await response.text() };
    } catch {
      if (request.method !== 'GET' && wasUp && child.killed) this.#options.counts.interrupted++;
      return undefined;
    }
    const { status, text } = answer;
    if (status === 200 || status === 412 || (status === 404 && request.method === 'GET')) return answer;
    if (!TEMPORARY.has(status)) throw new Error(`${request.method} ${path} on ${server.name} got ${status} ${text}`);
    const { code, message, outcome } = (JSON.parse(text) as ErrorBody).error;
    return new FlotillaError(code, { message, outcome, details: {} });
  }

  #fetch(server: Member, path: string, request: Request): Promise<Response> {
    const headers = { ...request.headers, authorization: `Bearer ${this.#options.token}` };
    return fetch(`${server.http}${path}`, { ...request, headers });
  }

  #nextServer(): Member {
    const { fleet, prng } = this.#options;
    this.#server = prng.pick(fleet.list.filter((server) => server.isTaken && server !== this.#server));
    return this.#server;
  }
}

type Request = RequestInit & { readonly headers: Record<string, string> };
