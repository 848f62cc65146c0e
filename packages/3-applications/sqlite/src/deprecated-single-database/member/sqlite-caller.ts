import type { CallOptions, Readiness } from '@flotilla/cluster';
import { aborted, invalidArgument, timedOut } from '@flotilla/errors/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { runFunction } from '@flotilla/sqlite-engine/internal';
import type { Database, SqliteCallOptions } from '../../sqlite-api.js';
import { CommandQueue, DEFAULT_TIMEOUT_MS, type Returned } from './command-queue.js';
import { type MemberParts, pauseAfter, Preparation } from './preparation.js';

const ANNOUNCE_PAUSE_MS = 100;

/** Runs the commands and queries of a member, once it is prepared. */
export class SqliteCaller {
  readonly preparation: Preparation;
  readonly #parts: MemberParts;
  readonly #queue: CommandQueue;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.#queue = new CommandQueue(parts.proposer, parts.founding);
    this.preparation = new Preparation(parts);
  }

  async command(run: (db: Database) => unknown, options: CallOptions): Promise<unknown> {
    const returned: Returned = await this.#whenPrepared(options, (left) => this.#queue.add(run, left));
    try {
      return await returned.value;
    } catch (cause) {
      // It had no method `then` in the trial.
      const reason = 'the command has taken effect, but what it returned has since become a promise, which failed';
      throw invalidArgument('function', reason, { outcome: 'unknown', cause });
    }
  }

  async query<T>(run: (db: Database) => T, { consistency, ...wait }: SqliteCallOptions): Promise<T> {
    const { node, proposer, migrator } = this.#parts;
    const here = (): T => proposer.withReplica(({ database }) => runFunction(database, run));
    if (!isStale(consistency)) return await this.#whenPrepared(wait, (left) => node.read(left).then(here));
    if (wait.signal?.aborted === true) throw abortedCall(wait.signal.reason);
    // A member that starts without a majority is never prepared, but may have its tables.
    const hasTables =
      this.preparation.waitingFor === undefined ||
      proposer.withReplica((replica) => replica.version > 0 && migrator.isDone(replica));
    const call = async (): Promise<T> => here();
    return await (hasTables ? node.asOneCall(call) : this.#whenPrepared(wait, call));
  }

  /** Proposes an entry without a change as soon as the replica runs, so that the others compare its `deviation`. */
  async announce(): Promise<void> {
    for (;;) {
      await delay(systemRuntime, ANNOUNCE_PAUSE_MS);
      const error = await this.command(() => undefined, {}).catch((cause: unknown) => cause);
      if (pauseAfter(error) === undefined) return;
    }
  }

  readiness(): Readiness {
    const ofNode = this.#parts.node.readiness();
    const { waitingFor } = this.preparation;
    if (waitingFor === undefined || !ofNode.ready) return ofNode;
    return { ready: false, checks: [{ name: 'lifecycle', ok: false, detail: waitingFor }, ...ofNode.checks] };
  }

  #whenPrepared<T>(options: CallOptions, call: (left: CallOptions) => Promise<T>): Promise<T> {
    const { preparation } = this;
    return this.#parts.node.asOneCall(async () => {
      if (preparation.waitingFor === undefined) return await call(options);
      const { timeoutMs: ms = DEFAULT_TIMEOUT_MS, signal } = options;
      const deadline = systemRuntime.now() + ms;
      const expired = (): Error => {
        const message = `this member was not ready within ${ms} ms, and nothing was changed: ${preparation.waitingFor}`;
        return timedOut('call', ms, { message, outcome: 'definite' });
      };
      await withDeadline(systemRuntime, { ms, signal, expired }, () => preparation.done).catch((cause: unknown) => {
        throw signal?.aborted === true ? abortedCall(cause) : cause;
      });
      return await call({ ...options, timeoutMs: Math.max(1, Math.ceil(deadline - systemRuntime.now())) });
    });
  }
}

function abortedCall(cause: unknown): Error {
  return aborted('the call was aborted', { outcome: 'definite', cause });
}

export function isStale(consistency: SqliteCallOptions['consistency']): boolean {
  return consistency === 'stale' || consistency === 'local';
}
