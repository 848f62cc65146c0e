import type { FlotillaError } from '@flotilla/errors';
import { untilAborted } from '../host/async/waits.js';
import { groupNotFound, shutdownBeforeAppend } from '../host/errors.js';
import type { HostedGroups, WaitOptions } from '../host/group-set/hosted-groups.js';

/** Options for `propose` and `read`. */
export interface ProposeOptions extends WaitOptions {
  /** How long to wait for a leader and its answer, in ms (default 10,000). */
  readonly timeoutMs?: number;
}

interface Waiter {
  readonly group: number;
  readonly resolve: (leader: number) => void;
  readonly reject: (error: FlotillaError) => void;
}

/** Callers that wait until this node knows the leader of a group. */
export class LeaderWaits {
  readonly #groups: HostedGroups;
  readonly #waiters = new Set<Waiter>();
  /** The error for all waits, once the node has stopped or failed. */
  #closed: FlotillaError | undefined;

  constructor(groups: HostedGroups) {
    this.#groups = groups;
    groups.observe({
      leaderChanged: ({ group, leader }) => {
        if (leader !== 0) this.#settle(group, (waiter) => waiter.resolve(leader));
      },
      groupStopped: (group) => this.#settle(group, (waiter) => waiter.reject(this.#refusal(group) as FlotillaError)),
      groupRemoved: (group) => this.#settle(group, (waiter) => waiter.reject(groupNotFound(group))),
    });
  }

  /** Rejects with GroupNotFound, GroupStopped, StorageFailed, Aborted or Shutdown. */
  async wait(group: number, signal?: AbortSignal): Promise<number> {
    const refusal = this.#closed ?? this.#refusal(group);
    if (refusal !== undefined) throw refusal;
    const { leader } = this.#groups.status(group);
    if (leader !== undefined) return leader;
    let waiter: Waiter | undefined;
    try {
      return await untilAborted('waiting for a leader', signal, (resolve, reject) => {
        waiter = { group, resolve, reject };
        this.#waiters.add(waiter);
      });
    } finally {
      if (waiter !== undefined) this.#waiters.delete(waiter);
    }
  }

  /** The node stops, or has failed: all waits fail. */
  close(reason: FlotillaError = shutdownBeforeAppend('waiting for a leader')): void {
    this.#closed = reason;
    for (const { reject } of this.#waiters) reject(reason);
  }

  #refusal(group: number): FlotillaError | undefined {
    return this.#groups.set.get(group)?.refusal();
  }

  #settle(group: number, finish: (waiter: Waiter) => void): void {
    for (const waiter of this.#waiters) if (waiter.group === group) finish(waiter);
  }
}
