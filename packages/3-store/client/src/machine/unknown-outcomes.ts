import { toFlotillaError } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { CallOptions } from '../data/requests.js';
import type { Resend } from '../data/resend.js';
import { isPassing } from '../request/retry-rules.js';

/**
 * A request is remembered for this long after it was first sent (ms). It must be well below the ten minutes for which
 * the cluster knows an idempotency key, or a repeat could be applied twice.
 */
const REMEMBERED_MS = 300_000;

interface Unknown {
  readonly resend: Resend;
  /** By the wall clock, which goes on while a computer sleeps. */
  readonly untilMs: number;
}

/** The last request to each instance, if it has ended with an unknown outcome. See docs/internals/sessions.md. */
export class UnknownOutcomes {
  readonly #runtime: Runtime;
  /** By the key of the head, oldest first. */
  readonly #requests = new Map<string, Unknown>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @param sentAtMs By the wall clock */
  add(headKey: string, resend: Resend, sentAtMs: number): void {
    this.#requests.set(headKey, { resend, untilMs: sentAtMs + REMEMBERED_MS });
  }

  /** It also forgets the oldest requests, whose instances may never be called again. */
  has(headKey: string): boolean {
    for (const [key, { untilMs }] of this.#requests) {
      if (untilMs > this.#runtime.wallClock()) break;
      this.#requests.delete(key);
    }
    return this.#requests.has(headKey);
  }

  /** Resolves once the request can no longer take effect, or is too old. Rejects if the cluster does not answer. */
  async settle(headKey: string, options: CallOptions): Promise<void> {
    const request = this.#requests.get(headKey);
    if (request === undefined) return;
    const leftMs = Math.ceil(request.untilMs - this.#runtime.wallClock());
    const { timeoutMs = Infinity } = options;
    try {
      if (leftMs > 0) await request.resend({ ...options, timeoutMs: Math.min(timeoutMs, leftMs) });
    } catch (thrown) {
      const error = toFlotillaError(thrown);
      const isTooOld = error.code === 'Timeout' && leftMs < timeoutMs;
      // A refusal is an answer too: the session has passed the request, or no server takes it.
      if (isPassing(error) && !isTooOld) throw error;
    }
    this.#requests.delete(headKey);
  }
}
