import type { CallOptions } from '@flotilla/cluster';
import { aborted, isFlotillaError, type Outcome, overloaded, timedOut } from '@flotilla/errors/internal';
import { delay, onAbort, turn } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Batch, type Results, tryCommands } from '../commands/try-commands.js';
import type { Refusal } from '../runtimes/rehearsals.js';
import type { Database } from '../../sqlite-api.js';
import type { Founding } from './founding.js';
import type { Proposer } from './proposer.js';

export const DEFAULT_TIMEOUT_MS = 10_000;
const WAITING_MAX = 65_536;
/** The pause before a batch is tried again, if too few members could rehearse it (ms). */
const REFUSAL_PAUSE_MS = 100;

/** What a command has returned. A promise would look for a method `then` in the bare value. */
export interface Returned {
  readonly value: unknown;
}

interface Call {
  readonly run: (db: Database) => unknown;
  /** By the runtime's clock. */
  readonly deadline: number;
  /** What would be known of it if it ended now. */
  outcome: Outcome;
  end(result: PromiseSettledResult<unknown>): void;
}

/**
 * Runs the commands of this member in order, in batches. It tries a batch on its own replica, and proposes the writes.
 * If another member has changed the state meanwhile, no replica applies them, and it tries again.
 */
export class CommandQueue {
  readonly #proposer: Proposer;
  readonly #founding: Founding;
  readonly #calls = new Set<Call>();
  #isRunning = false;

  constructor(proposer: Proposer, founding: Founding) {
    this.#proposer = proposer;
    this.#founding = founding;
  }

  /** Settles as the run of the command that counts, or rejects with a FlotillaError. */
  add(run: (db: Database) => unknown, { signal, timeoutMs = DEFAULT_TIMEOUT_MS }: CallOptions): Promise<Returned> {
    if (this.#calls.size >= WAITING_MAX)
      return Promise.reject(overloaded('commands that wait on this member', WAITING_MAX));
    return new Promise((resolve, reject) => {
      const end = (result: PromiseSettledResult<unknown>): void => {
        this.#calls.delete(call);
        timer?.cancel();
        forgetSignal?.();
        if (result.status === 'fulfilled') resolve(result);
        else reject(result.reason);
      };
      const call: Call = { run, end, deadline: systemRuntime.now() + timeoutMs, outcome: 'definite' };
      const abort = (): void =>
        fail(call, aborted('the command was aborted', { outcome: call.outcome, cause: signal?.reason }));
      const expire = (): void => fail(call, timedOut('the command', timeoutMs, { outcome: call.outcome }));
      const timer = timeoutMs === Infinity ? undefined : systemRuntime.setTimer(timeoutMs, expire);
      const forgetSignal = signal && onAbort(signal, abort);
      this.#calls.add(call);
      if (signal?.aborted === true) abort();
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    const proposer = this.#proposer;
    const isWanted = (): boolean => this.#calls.size > 0 || proposer.holdsLongTurn;
    this.#isRunning = true;
    while (isWanted()) {
      try {
        // The callers that were just answered make their next calls in this turn.
        await turn(systemRuntime);
        await proposer.whenNext(isWanted);
        if (isWanted()) await this.#runNext();
      } catch (error) {
        if (this.#calls.size === 0) break;
        // Each call has a timeout of its own.
        if (!isFlotillaError(error, 'Timeout')) for (const call of this.#calls) fail(call, error);
      }
    }
    this.#isRunning = false;
  }

  async #runNext(): Promise<void> {
    if (!this.#proposer.withReplica((replica) => this.#founding.isChangeDue(replica))) return await this.#runBatch();
    await this.#proposer.attempt(
      (replica) => this.#founding.tryChange(replica),
      () => DEFAULT_TIMEOUT_MS,
    );
  }

  async #runBatch(): Promise<void> {
    let batch: Batch<Call> | undefined;
    const timeoutOf = (results: Results<Call>): number => {
      const deadline = [...results.keys()].reduce((latest, call) => Math.max(latest, call.deadline), -Infinity);
      return results.size === 0 ? DEFAULT_TIMEOUT_MS : deadline - systemRuntime.now();
    };
    try {
      const { isApplied, result, refusal } = await this.#proposer.attempt(
        ({ database }, others) => (batch = tryCommands(database, this.#callsToTry(), others)),
        timeoutOf,
      );
      for (const [call, settled] of result) {
        if (isApplied) call.end(settled);
        else call.outcome = 'definite';
      }
      if (refusal !== undefined) await refuse(batch?.writers ?? [], refusal);
    } catch (error) {
      if (batch === undefined) throw error;
      for (const call of batch.result.keys()) fail(call, error);
    }
  }

  /** A command may abort its own call, or that of an earlier one in its batch. */
  *#callsToTry(): Generator<Call, void, undefined> {
    for (const call of this.#calls) {
      call.outcome = 'unknown';
      yield call;
    }
  }
}

function fail(call: Call, reason: unknown): void {
  call.end({ status: 'rejected', reason });
}

async function refuse(writers: readonly Call[], { error, commands }: Refusal): Promise<void> {
  for (const call of commands.flatMap((at) => writers[at] ?? [])) fail(call, error);
  if (commands.length === 0) await delay(systemRuntime, REFUSAL_PAUSE_MS);
}
