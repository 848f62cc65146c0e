import { reportEvent } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { isReturned } from '@flotilla/machine-format/internal';
import type { CanaryCounts } from '@flotilla/machine/internal';
import { publicKeyOf } from '../format/tenant-record.js';
import type { DatabaseMember } from '../tenant-member.js';
import { isRefusal } from './refusals.js';
import type { CallNote, CallsOfRequest, Run, RunSpec, RunWatch } from './runner.js';

/** A call that runs for longer gets an event (ms). */
const SLOW_MS = 1_000;
/** Each function gets one event of each name in this time (ms). */
const QUIET_MS = 60_000;

type EventName = 'tenant.slow_call' | 'tenant.sql_error';

/** The calls of one batch. */
export type MeteredCalls = Pick<RunSpec, 'kind' | 'requests'>;

interface MeteredCall {
  readonly name: string;
  readonly kind: 'query' | 'command' | 'timer' | 'message';
}

/** The watch of a run, which counts a call whose thread is given up. */
export interface MeteredWatch extends RunWatch {
  /** Counts the calls that fail because the run has rejected, unless its thread was given up. */
  rejected(error: unknown): void;
}

/** Counts and times the calls of one database, and logs those that are slow or meet an error of SQLite. */
export class CallMeter {
  readonly #member: DatabaseMember;
  readonly #canary: CanaryCounts;
  /** By event and function. `until` is by the monotonic clock. */
  readonly #quiet = new Map<string, { readonly until: number; skipped: number }>();

  constructor(member: DatabaseMember, canary: CanaryCounts) {
    this.#member = member;
    this.#canary = canary;
  }

  record(key: string, spec: MeteredCalls, run: Pick<Run, 'outcomes' | 'calls'>): void {
    let index = 0;
    for (const [place, outcomes] of run.outcomes.entries()) {
      const calls = callsOf(spec.kind, spec.requests[place] as CallsOfRequest);
      for (const [at, outcome] of outcomes.entries())
        this.#count(key, calls[at], isReturned(outcome), run.calls?.[index++]);
    }
  }

  /**
   * Counts the calls that an error ends without an outcome of their run. An error such as NotLeader is not a failure of
   * a call. A refusal ends only the first of several commands, because the others get their own attempt.
   */
  failed(key: string, { kind, requests }: MeteredCalls, error: unknown): void {
    const isCrash = isFlotillaError(error, 'Internal');
    if (!isCrash && !isRefusal(error)) return;
    const calls = requests.flatMap((request) => callsOf(kind, request));
    for (const call of isCrash || kind === 'queries' ? calls : calls.slice(0, 1)) this.#count(key, call, false);
  }

  /** The first call of a recorded run has returned, and the leader has then refused its change. */
  refusedAfterRun({ kind, requests: [first] }: MeteredCalls, { outcomes }: Pick<Run, 'outcomes'>): void {
    const [call, outcome] = [first && callsOf(kind, first)[0], outcomes[0]?.[0]];
    if (!this.#isCounted(call) || outcome === undefined || !isReturned(outcome)) return;
    this.#member.work().countRefusal(this.#member.database, call.kind);
    this.#canary.refused();
  }

  watch(key: string, spec: MeteredCalls, given: RunWatch): MeteredWatch {
    const { runtime } = this.#member;
    let begunAt = runtime.now();
    let isGivenUp = false;
    return {
      checkBeforeRun: () => given.checkBeforeRun(),
      isWanted(call, forMs) {
        begunAt = runtime.now() - forMs;
        return given.isWanted(call, forMs);
      },
      threadGivenUp: (index, isStillRunning) => {
        isGivenUp = true;
        const call = spec.requests.flatMap((request) => callsOf(spec.kind, request))[index];
        this.#count(key, call, false, { ms: runtime.now() - begunAt });
        given.threadGivenUp(index, isStillRunning);
      },
      rejected: (error) => {
        if (!isGivenUp) this.failed(key, spec, error);
      },
    };
  }

  /** The console and an erasure run functions of Flotilla itself. */
  #isCounted(call: MeteredCall | undefined): call is MeteredCall {
    return (
      call !== undefined && this.#member.runner.code[call.kind === 'query' ? 'queries' : 'commands'].includes(call.name)
    );
  }

  #count(
    key: string,
    call: MeteredCall | undefined,
    hasSucceeded: boolean,
    { ms = 0, sqlError }: Partial<CallNote> = {},
  ): void {
    if (!this.#isCounted(call)) return;
    const [{ database, node, usage, work }, { name, kind }] = [this.#member, call];
    work().countRun(database, kind, ms, hasSucceeded);
    usage.countCall(database, key, ms);
    this.#canary.ran(hasSucceeded);
    if (ms < SLOW_MS && sqlError === undefined) return;
    const fields = { database, key: publicKeyOf(key) ?? '', function: name };
    if (ms >= SLOW_MS)
      this.#unlessQuiet('tenant.slow_call', name, (skipped) =>
        reportEvent(node, { name: 'tenant.slow_call', ...fields, ms: Math.round(ms), skipped }),
      );
    if (sqlError !== undefined)
      this.#unlessQuiet('tenant.sql_error', name, (skipped) =>
        reportEvent(node, { name: 'tenant.sql_error', ...fields, error: sqlError, skipped }),
      );
  }

  /** @param report Gets the number of events that were left out since the last one */
  #unlessQuiet(event: EventName, name: string, report: (skipped: number) => void): void {
    const [now, quiet] = [this.#member.runtime.now(), this.#quiet.get(`${event} ${name}`)];
    if (quiet !== undefined && now < quiet.until) {
      quiet.skipped++;
      return;
    }
    this.#quiet.set(`${event} ${name}`, { until: now + QUIET_MS, skipped: 0 });
    report(quiet?.skipped ?? 0);
  }
}

function callsOf(ofRun: RunSpec['kind'], { calls, origin }: CallsOfRequest): MeteredCall[] {
  const ofCommand = origin?.dueTimer !== undefined ? 'timer' : origin?.sender !== undefined ? 'message' : 'command';
  return calls.map(({ name }) => ({ name, kind: ofRun === 'queries' ? 'query' : ofCommand }));
}
