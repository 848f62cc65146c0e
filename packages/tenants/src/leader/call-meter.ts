import { reportEvent } from '@flotilla/cluster/internal';
import { isReturned } from '@flotilla/machine-format/internal';
import { publicKeyOf } from '../format/tenant-record.js';
import type { DatabaseMember } from '../tenant-member.js';
import type { CallsOfRequest, Run, RunSpec } from './runner.js';

/** A call that runs for longer gets an event (ms). */
const SLOW_MS = 1_000;
/** Each function gets one event of each name in this time (ms). */
const QUIET_MS = 60_000;

type EventName = 'tenant.slow_call' | 'tenant.sql_error';

/** Counts and times the calls of one database, and logs those that are slow or meet an error of SQLite. */
export class CallMeter {
  readonly #member: DatabaseMember;
  /** By event and function. `until` is by the monotonic clock. */
  readonly #quiet = new Map<string, { readonly until: number; skipped: number }>();

  constructor(member: DatabaseMember) {
    this.#member = member;
  }

  record(key: string, spec: Pick<RunSpec, 'kind' | 'requests'>, run: Pick<Run, 'outcomes' | 'calls'>): void {
    const { database, node, runner, usage, work } = this.#member;
    let index = 0;
    for (const [place, outcomes] of run.outcomes.entries()) {
      const { calls, origin } = spec.requests[place] as CallsOfRequest;
      const ofCommand = origin?.dueTimer !== undefined ? 'timer' : origin?.sender !== undefined ? 'message' : 'command';
      for (const [at, outcome] of outcomes.entries()) {
        const [name = '', { ms = 0, sqlError } = {}] = [calls[at]?.name, run.calls?.[index++]];
        // The console and an erasure run functions of Flotilla itself.
        if (!runner.code[spec.kind].includes(name)) continue;
        work().countRun(database, spec.kind === 'queries' ? 'query' : ofCommand, ms, isReturned(outcome));
        usage.countCall(database, key, ms);
        if (ms < SLOW_MS && sqlError === undefined) continue;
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
    }
  }

  /** @param report Gets the number of events that were left out since the last one */
  #unlessQuiet(event: EventName, name: string, report: (skipped: number) => void): void {
    const [now, quiet] = [this.#member.runtime.now(), this.#quiet.get(`${event} ${name}`)];
    if (quiet !== undefined && now < quiet.until) return void quiet.skipped++;
    this.#quiet.set(`${event} ${name}`, { until: now + QUIET_MS, skipped: 0 });
    report(quiet?.skipped ?? 0);
  }
}
