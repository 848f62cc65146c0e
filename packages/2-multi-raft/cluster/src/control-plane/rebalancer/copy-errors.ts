import { isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { COPY_ERROR_LENGTH_MAX, type CopyError } from './node-load.js';

/** An error is reported for this long (ms). */
const KEPT_MS = 600_000;

/** The last error with which this node failed to open a replica on another node, or to send it a snapshot. */
export class CopyErrors {
  readonly #runtime: Runtime;
  /** By `group/node`. */
  readonly #errors = new Map<string, Omit<CopyError, 'agoMs'> & { readonly atMs: number }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Takes the outcome of an attempt. No error: it has worked. */
  note(group: number, node: number, error: unknown, isOwnFault = false): void {
    // A change of leader ends a transfer, and says nothing about why it was stuck.
    if (isFlotillaError(error, 'NotLeader')) return;
    const key = `${group}/${node}`;
    // A node that receives many snapshots refuses further ones, which then only wait their turn.
    if (error === undefined || isFlotillaError(error, 'Overloaded')) {
      this.#errors.delete(key);
      return;
    }
    const message = toFlotillaError(error).message.slice(0, COPY_ERROR_LENGTH_MAX).toWellFormed();
    this.#errors.set(key, { group, node, message, isOwnFault, atMs: this.#runtime.now() });
  }

  recent(): CopyError[] {
    const nowMs = this.#runtime.now();
    for (const [key, { atMs }] of this.#errors) if (nowMs - atMs > KEPT_MS) this.#errors.delete(key);
    return [...this.#errors.values()].map(({ atMs, ...error }) => ({ ...error, agoMs: Math.floor(nowMs - atMs) }));
  }
}
