import { isFlotillaError } from '@flotilla/errors';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { FAILED_PREFIX, intactOutboxItem, MAILBOX } from '@flotilla/machine-format/internal';
import { addressOfStored } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import type { Proposer } from '../leader/proposer.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { KeyWalks } from '../replica/key-walks.js';
import { RECORD_SUFFIXES, type Revise, revisedRecords } from './failure-records.js';
import type { ProposedOutbox } from './proposed-outbox.js';

/** How long failed work and the records of failures are kept, with their arguments (ms). */
const KEPT_MS = 30 * 86_400_000;
/** A leader looks for them this soon after it has got a store or has failed, and then at this pace (ms). */
const FIRST_SWEEP_MS = 60_000;
const SWEEP_MS = 3_600_000;

interface ExpiryParts {
  readonly groups: KvGroups;
  readonly walks: KeyWalks;
  readonly clock: CheckedClock;
  readonly leadership: Leadership;
  readonly proposerFor: (group: number) => Proposer;
}

/** A key of an instance, by that of its head in the store. */
type Found = readonly [head: string, suffix: string];

/** Deletes old failures in the groups that this node leads. */
export class FailureExpiry {
  readonly #parts: ExpiryParts;
  /** When the next sweep is due, in ms since 1970. Infinity during one. */
  readonly #dueAt = new WeakMap<KvStore, number>();

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  /** Call it several times a second. */
  check(): void {
    const { groups, clock, leadership } = this.#parts;
    const nowMs = clock.nowMs();
    for (const group of groups.groups()) {
      const store = groups.machine(group)?.store;
      if (store === undefined) continue;
      const dueAt = this.#dueAt.get(store);
      // The clock may have been set back.
      if (dueAt === undefined || (dueAt < Infinity && dueAt > nowMs + SWEEP_MS))
        this.#dueAt.set(store, nowMs + FIRST_SWEEP_MS);
      else if (dueAt <= nowMs && leadership.leads(group)) this.#sweep(group, store);
    }
  }

  #sweep(group: number, store: KvStore): void {
    const { walks, clock } = this.#parts;
    const again = (ms: number): void => void this.#dueAt.set(store, clock.nowMs() + ms);
    const revise = expiring(clock.nowMs());
    const found: Found[] = [];
    this.#dueAt.set(store, Infinity);
    walks.add(store, {
      visit(key, { value }) {
        const place = placeOf(key);
        if (place !== undefined && isDue(place[1], value, revise)) found.push(place);
      },
      done: () =>
        void this.#expire(group, store, found).then(
          () => again(SWEEP_MS),
          () => again(FIRST_SWEEP_MS),
        ),
      failed: () => again(FIRST_SWEEP_MS),
    });
  }

  /** The time is read again in the edit, after the leader has compared its clock with those of the others. */
  async #expire(group: number, store: KvStore, found: readonly Found[]): Promise<void> {
    const { proposerFor, clock } = this.#parts;
    for (const [head, suffix] of found) {
      try {
        const place = { group, store, address: addressOfStored(head) };
        await proposerFor(group).edit(place, (outbox) => expire(outbox, suffix, expiring(clock.nowMs())));
      } catch (error) {
        // An instance that is damaged, or has no room for a time, must not keep the others from their turn.
        if (!isFlotillaError(error, 'InvalidArgument') && !isFlotillaError(error, 'QuotaExceeded')) throw error;
      }
    }
  }
}

/** A failure of release 0.7 has no time. It gets the present one, so that an upgrade deletes none. */
function expiring(nowMs: number): Revise {
  return (record) => {
    if (record.failedAtMs === undefined) return { ...record, failedAtMs: Math.floor(nowMs) };
    return record.failedAtMs + KEPT_MS <= nowMs ? undefined : record;
  };
}

function placeOf(key: string): Found | undefined {
  const headEnd = key.indexOf('}') + 1;
  if (headEnd === key.length) return undefined;
  const [head, suffix] = [key.slice(0, headEnd), key.slice(headEnd)];
  if (!head.includes(`/${MAILBOX}{`)) return RECORD_SUFFIXES.includes(suffix) ? [head, suffix] : undefined;
  return (MAILBOX + suffix).startsWith(FAILED_PREFIX)
    ? [head.replace(`${MAILBOX}{`, '{'), MAILBOX + suffix]
    : undefined;
}

function isDue(suffix: string, value: Uint8Array, revise: Revise): boolean {
  if (RECORD_SUFFIXES.includes(suffix)) return revisedRecords(suffix, value, revise) !== value;
  const item = intactOutboxItem(value);
  return item !== undefined && revise(item) !== item;
}

function expire(outbox: ProposedOutbox, suffix: string, revise: Revise): void {
  if (RECORD_SUFFIXES.includes(suffix)) return void outbox.reviseRecords(revise);
  const item = outbox.itemAt(suffix);
  const revised = item && revise(item);
  if (revised === item) return;
  if (revised === undefined) outbox.delete(suffix);
  else outbox.rewrite(suffix, revised);
}
