import { equals } from '@flotilla/bytes';
import { shown } from '@flotilla/errors/internal';
import { endlessCall } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { WriteJob } from './jobs.js';
import type { CallsOfRequest, RunWatch } from './runner.js';
import type { StuckCalls } from './stuck-calls.js';

/**
 * A command is ended after this time if nobody waits for it, which is well beyond the default timeout. If its tenant is
 * to be removed or replaced, it gets less (ms).
 */
const ENDED_AFTER_MS = { unwanted: 15_000, outlived: 5_000 };

/** Ends a command of one batch that keeps its tenant from others for nobody's sake. */
export class CommandWatch implements RunWatch {
  /** The calls that may run: all before the first that is like a stuck one. */
  readonly requests: readonly CallsOfRequest[];
  /** Set if the thread of the first call was given up. It is logged, or a repeat would run the call again. */
  refusal: Error | undefined;
  readonly #stuck: StuckCalls;
  readonly #key: string;
  /** By the index of the call. */
  readonly #calls: { readonly job: WriteJob; readonly call: Call }[] = [];
  readonly #others: () => readonly WriteJob[];
  readonly #cancelled = new Set<WriteJob>();

  /**
   * @param jobs All have calls
   * @param others All jobs of the tenant that have not ended
   * @throws {FlotillaError} LimitExceeded if the first call is like a stuck one
   */
  constructor(stuck: StuckCalls, key: string, jobs: readonly WriteJob[], others: () => readonly WriteJob[]) {
    this.#stuck = stuck;
    this.#key = key;
    this.#others = others;
    const requests: CallsOfRequest[] = (this.requests = []);
    for (const job of jobs) {
      const { caller, origin, calls: all } = job.task as CallsOfRequest;
      const refusedAt = all.findIndex((call) => stuck.refusalOf(key, call) !== undefined);
      if (refusedAt === 0 && requests.length === 0) throw stuck.refusalOf(key, all[0] as Call) as Error;
      const calls = refusedAt < 0 ? all : all.slice(0, refusedAt);
      if (calls.length > 0) requests.push({ caller, origin, calls });
      for (const call of calls) this.#calls.push({ job, call });
      if (refusedAt >= 0) break;
    }
  }

  checkBeforeRun(): void {
    // A command that was cancelled may still take effect.
  }

  isWanted(call: number, forMs: number): boolean {
    const [job, others] = [this.#calls[call]?.job as WriteJob, this.#others()];
    // A server remembers only the last cancellations of a client.
    for (const each of others) if (each.isCancelled?.() === true) this.#cancelled.add(each);
    if (others.some(({ task }) => task.kind === 'remove' || task.kind === 'replace'))
      return forMs < ENDED_AFTER_MS.outlived;
    return forMs < ENDED_AFTER_MS.unwanted || others.some((each) => !this.#cancelled.has(each) && isSame(each, job));
  }

  threadGivenUp(index: number, isStillRunning: () => boolean): void {
    const call = this.#calls[index]?.call as Call;
    this.#stuck.note(this.#key, call, isStillRunning);
    if (index === 0) this.refusal = endedCall(call.name);
  }
}

/** The outcome of a call that was interrupted. */
export function endedCall(name: string): Error {
  const message = `${shown(name)} was ended and has changed nothing, since nobody waited for it or its tenant was to go. Give a long call a longer timeoutMs`;
  return endlessCall(message);
}

/**
 * Whether a job is that one, or its caller's next attempt. The call with which a caller cancels one has no arguments.
 */
function isSame(one: WriteJob, other: WriteJob): boolean {
  if (one === other) return true;
  const [session, otherSession] = [one.request.session, other.request.session];
  if (session === undefined || session.sequence !== otherSession?.sequence) return false;
  return (
    equals(session.clientId, otherSession.clientId) && one.task.kind === 'calls' && one.task.calls[0]?.args.length !== 0
  );
}
