import type { Message } from '@flotilla/raft-core';
import { microtask } from '@flotilla/runtime/internal';
import type { AppliedConfChange, GroupObserver } from '../group/group-observer.js';
import type { LeaderChange } from '../group/group-status.js';

/**
 * Fans events out to all observers, in the order in which they were added. An observer that throws is a bug: the throw
 * is raised as an uncaught error, after the turn, and disturbs neither the group nor the other observers.
 */
export class Observers implements Required<GroupObserver> {
  #observers: readonly GroupObserver[];

  constructor(observers: readonly GroupObserver[]) {
    this.#observers = observers;
  }

  /** Adds an observer. The returned function removes it. */
  add(observer: GroupObserver): () => void {
    this.#observers = [...this.#observers, observer];
    return () => {
      this.#observers = this.#observers.filter((other) => other !== observer);
    };
  }

  /** Whether any observer subscribes to messages. */
  get wantMessages(): boolean {
    for (const observer of this.#observers) {
      if (observer instanceof Observers ? observer.wantMessages : observer.messageLeaves !== undefined) return true;
    }
    return false;
  }

  leaderChanged(change: LeaderChange): void {
    for (const observer of this.#observers) callObserver(() => observer.leaderChanged?.(change));
  }

  confChangeApplied(change: AppliedConfChange): void {
    for (const observer of this.#observers) callObserver(() => observer.confChangeApplied?.(change));
  }

  appliedTo(group: number, index: number): void {
    for (const observer of this.#observers) {
      if (observer.appliedTo !== undefined) callObserver(() => observer.appliedTo?.(group, index));
    }
  }

  groupStopped(group: number, error: Error): void {
    for (const observer of this.#observers) callObserver(() => observer.groupStopped?.(group, error));
  }

  groupReopened(group: number, source: 'own' | 'peer'): void {
    for (const observer of this.#observers) callObserver(() => observer.groupReopened?.(group, source));
  }

  groupAdded(group: number): void {
    for (const observer of this.#observers) callObserver(() => observer.groupAdded?.(group));
  }

  groupRemoved(group: number): void {
    for (const observer of this.#observers) callObserver(() => observer.groupRemoved?.(group));
  }

  filesSetAside(group: number, path: string): void {
    for (const observer of this.#observers) callObserver(() => observer.filesSetAside?.(group, path));
  }

  damageFound(damage: Error, failure: Error | undefined): void {
    for (const observer of this.#observers) callObserver(() => observer.damageFound?.(damage, failure));
  }

  messageLeaves(group: number, message: Message): void {
    for (const observer of this.#observers) callObserver(() => observer.messageLeaves?.(group, message));
  }

  snapshotSent(group: number, peer: number, error: Error | undefined, isOwnFault?: boolean): void {
    for (const observer of this.#observers) callObserver(() => observer.snapshotSent?.(group, peer, error, isOwnFault));
  }

  commandsSlowed(group: number): void {
    for (const observer of this.#observers) callObserver(() => observer.commandsSlowed?.(group));
  }
}

function callObserver(call: () => void): void {
  try {
    call();
  } catch (error) {
    microtask(() => {
      throw error;
    });
  }
}
