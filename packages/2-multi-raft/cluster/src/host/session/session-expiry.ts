import type { Runtime, Timer } from '@flotilla/runtime';
import { encodeSessionEnvelope, type ExpiredSession } from '@flotilla/wire';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import type { ProposalSink } from '../group/completion-sink.js';
import { hasSessions, type SessionLayer } from './session-layer.js';

/** The most sessions that one proposal expires. */
const EXPIRED_AT_ONCE_MAX = 1_000;
/** The most samples that are kept for a group. */
const SAMPLES_MAX = 1_000;

/** Options for `SessionExpiry`. */
export interface SessionExpiryOptions {
  readonly groups: HostedGroups;
  readonly runtime: Runtime;
  /** Interval between checks of the led groups, in ms (default 1,000). */
  readonly scanMs?: number;
}

/** A group's count of session changes at a point in time. */
interface Sample {
  readonly changes: number;
  readonly atMs: number;
}

/**
 * Proposes the end of idle sessions in the groups that this node leads. The proposal names the last seen sequence, so a
 * session that was used meanwhile survives. A new leader restarts the time to live.
 */
export class SessionExpiry implements Disposable {
  readonly #groups: HostedGroups;
  readonly #runtime: Runtime;
  readonly #scanMs: number;
  readonly #samples = new Map<number, Sample[]>();
  readonly #sink: ProposalSink = { applied: () => undefined, failed: () => undefined };
  readonly #unobserve: () => void;
  #timer: Timer | undefined;

  constructor(options: SessionExpiryOptions) {
    this.#groups = options.groups;
    this.#runtime = options.runtime;
    this.#scanMs = options.scanMs ?? 1_000;
    this.#unobserve = this.#groups.observe({
      leaderChanged: ({ group }) => {
        this.#samples.delete(group);
      },
      groupRemoved: (group) => {
        this.#samples.delete(group);
      },
    });
    this.#scheduleScan();
  }

  #scheduleScan(): void {
    this.#timer = this.#runtime.setTimer(this.#scanMs, () => {
      this.#scan();
      this.#scheduleScan();
    });
  }

  #scan(): void {
    for (const group of this.#groups.set.all()) {
      if (!group.isLeader || !hasSessions(group.machine)) continue;
      this.#expireIdle(group.id, group.machine);
      const entry = group.machine.upkeep?.(this.#runtime.now(), group.raw.term);
      if (entry !== undefined) this.#groups.submit(group.id, entry, this.#sink, 0);
    }
  }

  #expireIdle(group: number, machine: SessionLayer): void {
    const now = this.#runtime.now();
    const { sessions } = machine;
    const samples = this.#samples.get(group) ?? [];
    this.#samples.set(group, samples);
    if (sessions.size === 0) {
      samples.length = 0;
      return;
    }
    if (samples[samples.length - 1]?.changes !== sessions.changes) {
      samples.push({ changes: sessions.changes, atMs: now });
    }
    // Such work uses its session only at its end. Without the session it would be refused, and begin anew for ever.
    if (machine.runningAhead?.hasLongWork === true)
      return void this.#samples.set(group, pruneSamples(samples, -Infinity));
    const expired: ExpiredSession[] = [];
    let longestMs = 0;
    let at = 0;
    for (const session of sessions.all()) {
      while (at < samples.length && (samples[at] as Sample).changes < session.touched) at++;
      const idleMs = now - (samples[at]?.atMs ?? now);
      // Sessions are ordered by last use, so all later ones are fresh too.
      if (idleMs === 0) break;
      longestMs = Math.max(longestMs, session.ttlMs);
      if (idleMs < session.ttlMs) continue;
      expired.push({ clientId: session.clientId, vshard: session.vshard, sequence: session.highest });
      if (expired.length === EXPIRED_AT_ONCE_MAX) break;
    }
    this.#samples.set(group, pruneSamples(samples, now - longestMs));
    if (expired.length === 0) return;
    this.#groups.submit(group, encodeSessionEnvelope({ kind: 'expire', sessions: expired }), this.#sink, 0);
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    this.#unobserve();
  }
}

/** Drops obsolete samples. If too many remain, it drops every second one, and sessions live a little longer. */
function pruneSamples(samples: Sample[], decidedMs: number): Sample[] {
  const needed = samples.findIndex(({ atMs }) => atMs > decidedMs);
  const kept = needed > 1 ? samples.slice(needed - 1) : samples;
  return kept.length > SAMPLES_MAX ? kept.filter((_, at) => at % 2 === 1 || at === 0) : kept;
}
