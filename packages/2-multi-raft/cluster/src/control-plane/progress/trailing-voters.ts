import type { TrailingVoterReport } from '@flotilla/wire';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';

const TRAIL_LIMIT_ELECTIONS = 2;

/** A replica is behind if it is later than this (ms). Waiting for it would cost writes more than a fail-over does. */
export function trailLimitMs({ electionTimeoutMs }: Pick<CheckedClusterConfig, 'electionTimeoutMs'>): number {
  return TRAIL_LIMIT_ELECTIONS * electionTimeoutMs;
}

/**
 * Finds the voters that are behind in the groups that this node leads. The measure is time: a number of entries or
 * bytes that is normal under load on a fast link takes minutes on a slow one.
 */
export class TrailingVoters {
  readonly #options: Pick<ControlContext, 'config' | 'groups'>;
  /** The commit index of each group, once per election timeout, oldest first. A follower may become the leader. */
  readonly #commits: ReadonlyMap<number, number>[] = [];
  #sampleAtMs = -Infinity;

  constructor(options: Pick<ControlContext, 'config' | 'groups'>) {
    this.#options = options;
  }

  reconcile(pass: Pass): void {
    if (!pass.isDue(this.#sampleAtMs)) return;
    const { config, groups } = this.#options;
    const commits = new Map<number, number>();
    for (const { id, raw } of groups.set.all()) commits.set(id, raw.commit);
    if (this.#commits.push(commits) > TRAIL_LIMIT_ELECTIONS + 1) this.#commits.shift();
    this.#sampleAtMs = pass.nowMs + config.electionTimeoutMs;
    pass.runAt(this.#sampleAtMs);
  }

  /**
   * The voters that lack an entry that was committed `trailLimitMs` ago. Undefined unless this node leads the group.
   */
  of(group: number): readonly TrailingVoterReport[] | undefined {
    const held = this.#options.groups.set.get(group);
    if (held?.isLeader !== true) return undefined;
    const { raw, log } = held;
    const due = Math.min(raw.commit, this.#commits[0]?.get(group) ?? 0);
    return raw.configuration.voters
      .filter((node) => node !== raw.id && raw.match(node) < due)
      .map((node) => {
        // A new leader knows no match for a follower until that has accepted an entry, but it finds where to begin.
        const { match = 0, next = 1 } = raw.progress(node) ?? {};
        const stored = Math.min(match || next - 1, raw.commit - 1);
        return { node, entries: raw.commit - stored, bytes: log.bytesAfter(stored) ?? null };
      });
  }
}
