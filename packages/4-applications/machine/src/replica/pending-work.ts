import { shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import {
  decodeTimer,
  intactOutboxItem,
  MAILBOX,
  OUTBOX_PREFIX,
  timeOfTimer,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { addressOfStored, STORED_PREFIX } from '../instance/instance-address.js';
import { awaitsResumption } from '../outbox/paused-work.js';

/** A timer, an effect or a message that has not ended. */
export interface PendingWork {
  /** When a timer is due, in ms since 1970. For the others it is 0. */
  readonly atMs: number;
  /** Whether it is an effect that has failed, and pauses or is parked, or work that waits for `resumeEffects`. */
  readonly isPaused: boolean;
  describe(): string;
}

/** Reads all keys of the machines in a store. It is for tests, which need one moment and not the lag of an index. */
export function pendingWorkIn(store: KvStore, hasEffects: boolean): PendingWork[] {
  const pending: PendingWork[] = [];
  for (const [key, { newest }] of store.ascending(STORED_PREFIX, 'live')) {
    if (!key.startsWith(STORED_PREFIX)) break;
    if (newest.deleted) continue;
    const [opening, closing] = [key.indexOf('{'), key.indexOf('}') + 1];
    const isInMailbox = key[opening - 1] === MAILBOX;
    const suffix = (isInMailbox ? MAILBOX : '') + key.slice(closing);
    const head = key.slice(0, opening - Number(isInMailbox)) + key.slice(opening, closing);
    const owner = (): string => {
      const { userKey, machine } = addressOfStored(head);
      return `${shown(userKey)} of ${shown(machine)}`;
    };
    const item = suffix.startsWith(OUTBOX_PREFIX) ? intactOutboxItem(newest.value) : undefined;
    if (item !== undefined) {
      const { name, to, error, parked, retryAtMs } = item;
      const kind = to === undefined ? 'effect' : 'message';
      const isOfCopy = awaitsResumption(store, { kind, owner: head }, hasEffects);
      const failure = error === undefined ? '' : `, which threw ${error.name}: ${error.message}`;
      const cause = isOfCopy ? ', which was imported, and waits for resumeEffects() of the client' : failure;
      const describe = (): string => `the ${kind} ${shown(name)} of ${owner()}${cause}`;
      pending.push({ atMs: 0, isPaused: isOfCopy || parked === true || retryAtMs !== undefined, describe });
    } else if (suffix.startsWith(TIMER_PREFIX)) {
      const timer = newest.value.slice();
      const describe = (): string => `the timer ${shown(decodeTimer(timer).name)} of ${owner()}`;
      pending.push({ atMs: timeOfTimer(suffix.slice(TIMER_PREFIX.length)), isPaused: false, describe });
    }
  }
  return pending;
}
