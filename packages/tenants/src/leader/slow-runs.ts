import { peersOf } from '@flotilla/cluster/internal';
import { leads, type TenantMember } from '../tenant-member.js';
import type { Lanes } from './lanes.js';

/** A leader whose run has taken this long keeps its group, unless it must give it up (ms). */
const LONG_RUN_MS = 1_000;
/** A query that nobody waits for may block its tenant until it has run for this long (ms). */
const ABANDONED_MS = 10_000;
/** The least pause between two handovers of a group, since the next leader may be blocked too (ms). */
const HANDOVER_PAUSE_MS = 5_000;

/**
 * Limits the harm of calls that run for long. A statement cannot be interrupted, and holds its file. So only another
 * member can serve a tenant whose query never ends.
 */
export class SlowRuns {
  readonly #member: TenantMember;
  readonly #lanes: Lanes;
  readonly #handedOverAt = new Map<number, number>();

  constructor(member: TenantMember, lanes: Lanes) {
    this.#member = member;
    this.#lanes = lanes;
  }

  /** Call it once a second. */
  check(): void {
    const { node, runtime, replicas } = this.#member;
    const [lanes, now] = [this.#lanes, runtime.now()];
    lanes.shorten();
    const long = lanes.runningSince(now - LONG_RUN_MS);
    const abandoned = long.filter((run) => run.since < now - ABANDONED_MS && lanes.isAbandoned(run));
    const busy = new Set(long.flatMap((run) => (abandoned.includes(run) ? [] : run.group)));
    for (const replica of replicas.all()) replica.hasLongRun = busy.has(replica.group);
    for (const run of abandoned) {
      const hadCallers = lanes.turnAway(run);
      if (hadCallers && !busy.has(run.group) && leads(node, run.group)) this.#handOver(run.group, now);
    }
  }

  #handOver(group: number, now: number): void {
    const { node, runtime } = this.#member;
    if (now < (this.#handedOverAt.get(group) ?? -Infinity) + HANDOVER_PAUSE_MS) return;
    const others = node.groupStatus(group).members.filter((id) => id !== node.nodeId && peersOf(node)?.isReachable(id));
    const next = others[Math.floor(runtime.random() * others.length)];
    if (next === undefined) return;
    this.#handedOverAt.set(group, now);
    // After a failure, the next caller starts another transfer.
    void Promise.allSettled([node.transfer(group, next)]);
  }
}
