// What waits in the queue of a tenant.
import type { CallRequest, QueryRequest } from '@flotilla/kv/internal/endpoint';
import type { AttemptName, Call } from '@flotilla/protocol/internal';
import type { CallsOfRequest, LoadSpec, MigrationChoice, Run } from './runner.js';

/** A query, or without calls a request to bring the tenant up to date. */
export interface ReadJob extends CallsOfRequest, Pick<MigrationChoice, 'given'> {
  /** It works on any schema, so the tenant is not migrated for it. */
  readonly needsNoSchema?: boolean;
  /** Whether other followers could share its result. */
  readonly isFollowed?: boolean;
  /** False once nobody waits for it. */
  readonly isWanted: () => boolean;
  /** Without calls, the outcome is undefined unless it is a refusal. */
  readonly answer: (outcome: Uint8Array | undefined, notes?: QueryNotes) => void;
  readonly fail: (error: unknown) => void;
}

/** How a query has run. */
export interface QueryNotes {
  readonly hasReadCaller: boolean;
  /** Its share of the time of its batch. */
  readonly ms: number;
}

/** @param at The index of the query in its run */
export function notesOf(run: Pick<Run, 'outcomes' | 'runMs' | 'callerReaders'>, at: number): QueryNotes {
  return { hasReadCaller: run.callerReaders?.includes(at) !== false, ms: (run.runMs ?? 0) / run.outcomes.length };
}

export interface CallsOfCaller extends CallsOfRequest {
  /** Set if an effect makes them. */
  readonly attempt?: AttemptName | undefined;
}

export type Task =
  | ({ readonly kind: 'calls' } & CallsOfCaller)
  /** An operator retries or drops an effect or a message. */
  | { readonly kind: 'work'; readonly call: Call }
  | { readonly kind: 'remove' }
  | { readonly kind: 'vacuum' }
  /** With `savedWork`, it also replaces the timers. See `decodeSavedWork`. */
  | ({ readonly kind: 'replace'; readonly savedWork?: Uint8Array | undefined } & Pick<LoadSpec, 'path' | 'baseline'>);

export interface WriteJob extends Pick<MigrationChoice, 'given'> {
  /** See `endingOnce`. */
  readonly request: Pick<CallRequest, 'session' | 'answer' | 'fail'>;
  readonly task: Task;
  /** See `CallRequest`. */
  readonly isCancelled?: () => boolean;
}

/** Timers or messages that are to run, or all changes of the mailbox that wait. */
export interface WorkJob {
  /** For the status. */
  readonly name: string;
  /** Never rejects. @param waiting The other jobs of its tenant */
  run(waiting: () => readonly WriteJob[]): Promise<void>;
}

/** Where a tenant lives. */
export interface TenantAddress {
  readonly group: number;
  readonly key: string;
}

/** A batch that is under way, by its first call. */
export interface Running extends TenantAddress {
  readonly name: string;
  readonly since: number;
}

/** A request that ignores whatever comes after its first answer or failure. */
export function endingOnce({ session, answer, fail }: WriteJob['request'], ended?: () => void): WriteJob['request'] {
  let hasEnded = false;
  const once =
    <T>(end: (value: T) => void) =>
    (value: T): void => {
      if (hasEnded) return;
      hasEnded = true;
      end(value);
      ended?.();
    };
  return { session, answer: once(answer), fail: once(fail) };
}

/** The job for a query. It is no longer wanted once its request is cancelled. */
export function readJobOf(request: QueryRequest, call: Call): Omit<ReadJob, 'caller'> {
  const { answer, fail } = endingOnce({ ...request, session: undefined });
  const isWanted = (): boolean => {
    try {
      request.store();
      return true;
    } catch (error) {
      fail(error);
      return false;
    }
  };
  return { calls: [call], isWanted, answer: (outcome) => answer(outcome as Uint8Array), fail };
}
