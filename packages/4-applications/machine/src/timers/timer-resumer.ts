import type { KvStore } from '@flotilla/kv';
import { intactOutboxItem } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { addressOfStored } from '../instance/instance-address.js';
import type { Proposer } from '../leader/proposer.js';
import { ownerOfItem } from '../outbox/mailbox-keys.js';
import type { OutboxIndex } from '../outbox/outbox-index.js';
import type { OutboxKeeper } from '../outbox/outbox-keeper.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { KeptTimers } from './kept-timer-index.js';
import { orderedKeptTimer } from './kept-timers.js';

/** The pause after a round in one group (ms). */
const PAUSE_MS = 5_000;
/** The timers of a group that are put back at a time. */
const IN_FLIGHT_MAX = 64;

interface ResumerParts {
  readonly keeper: OutboxKeeper;
  readonly machines: MachineTable;
  readonly runtime: Runtime;
  readonly proposerFor: (group: number) => Proposer;
}

/** Puts back the timers that were set aside for lack of code, once the leader of their group has that code. */
export class TimerResumer {
  readonly #parts: ResumerParts;
  /** When the next round may begin, by the monotonic clock. Infinity during one. */
  readonly #pausesUntil = new WeakMap<KvStore, number>();

  constructor(parts: ResumerParts) {
    this.#parts = parts;
  }

  /** Call it several times a second. */
  check(): void {
    const { keeper, machines, runtime } = this.#parts;
    for (const index of keeper.ledWithFailedWork()) {
      if (runtime.now() < (this.#pausesUntil.get(index.store) ?? 0)) continue;
      const ready = [...index.keptTimers.all].filter((timers) => timers.awaitsCode && machines.canTake(timers));
      if (ready.length === 0) continue;
      this.#pausesUntil.set(index.store, Infinity);
      void this.#resume(index, ready).then(() => this.#pausesUntil.set(index.store, runtime.now() + PAUSE_MS));
    }
  }

  /** Never rejects. What has failed stays in the index, for the next round. */
  async #resume({ group, store }: OutboxIndex, ready: readonly KeptTimers[]): Promise<void> {
    const resumeOne = async (key: string): Promise<void> => {
      const { head, suffix } = ownerOfItem(key);
      const [address, kept] = [addressOfStored(head), intactOutboxItem(store.latest(key)?.value)];
      if (kept && this.#parts.machines.obstacleToWork(address.machine, orderedKeptTimer(kept)) !== undefined) return;
      await this.#parts.proposerFor(group).edit({ group, store, address }, (outbox) => {
        const item = outbox.itemAt(suffix);
        if (item?.awaitsCode === true) outbox.retryCommand({ suffix, item });
      });
    };
    // The keys of an instance sort by the time of its timers, so the earliest comes back first.
    const keys = ready.flatMap((timers) => [...timers.keys.keys()]).sort();
    for (let at = 0; at < keys.length; at += IN_FLIGHT_MAX) {
      await Promise.allSettled(keys.slice(at, at + IN_FLIGHT_MAX).map(resumeOne));
      if (!this.#parts.keeper.ledWithFailedWork().some((index) => index.store === store)) return;
    }
  }
}
