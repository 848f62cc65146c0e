import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';

/** A group that has a quorum finds a leader within this many election timeouts, unless something is wrong. */
const ELECTIONS_MAX = 10;

interface LeaderlessGroupsOptions extends Pick<ControlContext, 'runtime' | 'config' | 'groups'> {
  readonly hasLeader: (group: number) => boolean;
  readonly hasQuorum: (group: number) => boolean;
}

/**
 * Tells an outage of a local group from an election, a transfer of leadership, or a new replica that has not heard from
 * its leader yet. Those pass by themselves, and all servers of the group would leave their load balancer together.
 */
export class LeaderlessGroups {
  readonly #options: LeaderlessGroupsOptions;
  readonly #sinceMs = new Map<number, number>();

  constructor(options: LeaderlessGroupsOptions) {
    this.#options = options;
  }

  reconcile({ changes, nowMs }: Pass): void {
    for (const change of changes) {
      if (change.kind === 'leader') this.#update(change.group, nowMs);
      else if (change.kind === 'replica-removed') this.#sinceMs.delete(change.group);
    }
    if (!changes.some(({ kind }) => kind === 'peer-alive' || kind === 'peer-dead')) return;
    for (const group of this.#options.groups.groupIds()) this.#update(group, nowMs);
  }

  /** Whether a group has no quorum, or has had no leader for too long. */
  isDown(group: number): boolean {
    const { runtime, config, hasQuorum } = this.#options;
    const nowMs = runtime.now();
    this.#update(group, nowMs);
    const sinceMs = this.#sinceMs.get(group);
    return sinceMs !== undefined && (!hasQuorum(group) || nowMs - sinceMs > ELECTIONS_MAX * config.electionTimeoutMs);
  }

  #update(group: number, nowMs: number): void {
    const { groups, hasLeader } = this.#options;
    if (!groups.hasGroup(group) || hasLeader(group)) this.#sinceMs.delete(group);
    else if (!this.#sinceMs.has(group)) this.#sinceMs.set(group, nowMs);
  }
}
