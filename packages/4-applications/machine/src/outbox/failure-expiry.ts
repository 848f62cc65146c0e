import { isFlotillaError, shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { intactOutboxItem, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { type Runtime, turn } from '@flotilla/runtime';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import type { Proposer } from '../leader/proposer.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import { isOfRemovedInstance, ownerOfItem } from './mailbox-keys.js';
import type { OutboxKeeper } from './outbox-keeper.js';
import type { OutboxIndex } from './outbox-index.js';
import type { ProposedOutbox } from './proposed-outbox.js';

declare const console: { error(...parts: unknown[]): void };

/** How long the failed work of a removed instance is kept, with its arguments (ms). */
const KEPT_MS = 30 * 86_400_000;
/** A leader looks for it this soon after it has got a store or has failed, and then at this pace (ms). */
const FIRST_SWEEP_MS = 60_000;
const SWEEP_MS = 3_600_000;
/** A sweep looks at so many items before it lets other work run. */
const ITEMS_PER_TURN = 512;

interface ExpiryParts {
  readonly keeper: OutboxKeeper;
  readonly clock: CheckedClock;
  readonly runtime: Runtime;
  readonly proposerFor: (group: number) => Proposer;
}

/**
 * Deletes the old failed work of removed instances, in the groups that this node leads. All other failed work stays
 * until an operator retries or drops it: it may be a refund.
 */
export class FailureExpiry {
  readonly #parts: ExpiryParts;
  /** When the next sweep is due, in ms since 1970. Infinity during one. */
  readonly #dueAt = new WeakMap<KvStore, number>();

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  /** Call it several times a second. */
  check(): void {
    const { keeper, clock } = this.#parts;
    const nowMs = clock.nowMs();
    for (const index of keeper.ledWithFailedWork()) {
      const { store } = index;
      const dueAt = this.#dueAt.get(store);
      const again = (ms: number): void => void this.#dueAt.set(store, clock.nowMs() + ms);
      // The clock may have been set back.
      if (dueAt === undefined || (dueAt < Infinity && dueAt > nowMs + SWEEP_MS)) again(FIRST_SWEEP_MS);
      else if (dueAt <= nowMs) {
        again(Infinity);
        this.#sweep(index).then(
          () => again(SWEEP_MS),
          () => again(FIRST_SWEEP_MS),
        );
      }
    }
  }

  async #sweep({ group, store, failed }: OutboxIndex): Promise<void> {
    const { proposerFor, clock, runtime } = this.#parts;
    for (const [at, key] of [...failed.values()].flatMap((keys) => [...keys]).entries()) {
      if (at % ITEMS_PER_TURN === 0) await turn(runtime);
      const item = intactOutboxItem(store.latest(key)?.value);
      if (item === undefined || !isDue(item, clock.nowMs()) || !isOfRemovedInstance(store, key, item)) continue;
      const { head, suffix } = ownerOfItem(key);
      try {
        const place = { group, store, address: addressOfStored(head) };
        // The time is read again in the edit, after the leader has compared its clock with those of the others.
        const hasExpired = await proposerFor(group).edit(place, (outbox) => expire(outbox, suffix, clock.nowMs()));
        if (hasExpired && item.dueAtMs === undefined) printExpiry(place.address, item);
      } catch (error) {
        // An instance that is damaged, or has no room for a time, must not keep the others from their turn.
        if (!isFlotillaError(error, 'InvalidArgument') && !isFlotillaError(error, 'QuotaExceeded')) throw error;
      }
    }
  }
}

/** A timer is of no use without its instance. */
function isDue({ failedAtMs, dueAtMs }: StoredOutboxItem, nowMs: number): boolean {
  return dueAtMs !== undefined || failedAtMs === undefined || failedAtMs + KEPT_MS <= nowMs;
}

/** Returns whether it has deleted the item. An item without a time first gets the present time. */
function expire(outbox: ProposedOutbox, suffix: string, nowMs: number): boolean {
  const item = outbox.itemAt(suffix);
  if (item === undefined || !isDue(item, nowMs) || !outbox.isOrphan(item)) return false;
  if (item.failedAtMs === undefined) outbox.rewrite(suffix, { ...item, failedAtMs: Math.floor(nowMs) });
  else outbox.delete(suffix);
  return item.failedAtMs !== undefined;
}

function printExpiry({ machine, userKey }: InstanceAddress, { id, name }: StoredOutboxItem): void {
  // The first argument is a format, so the key must not be in it.
  const what = `${shown(name)} of ${shown(userKey)} of ${shown(machine)}, with the id ${shown(id)}`;
  console.error('flotilla: failed work of a removed instance has expired, and is deleted:', what);
}
