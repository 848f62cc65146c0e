// What an operator can do with one effect, message or timer, or with the record of a failure.
import { badArgument } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { encodeChecked, FAILED_PREFIX, type Failure, workOfTimer } from '@flotilla/machine-format/internal';
import { argumentsOf } from '../instance/arguments.js';
import { NO_RUNNER, withOutcome } from './effect-item.js';
import { type CodeOfWork, forced, lacksCommand } from './forced-work.js';
import { EFFECT_PREFIX, itemName, queueOf } from './outgoing.js';
import type { ProposedOutbox, StoredItem } from './proposed-outbox.js';

/** What `failed` gets for an item that an operator has dropped. */
export const DROPPED: Failure = { name: 'DroppedError', message: 'an operator has dropped it' };

interface EditParts extends CodeOfWork {
  readonly outbox: ProposedOutbox;
  readonly nowMs: number;
  readonly newId: () => string;
}

/**
 * Reads a call with the question `work`. Its function returns whether the item was found. A forced retry leaves
 * out a timer whose whole command is missing.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function retryOrDropOf(call: Call): (parts: EditParts) => boolean {
  const [id, force] = argumentsOf(call, undefined);
  if (call.name !== 'retry' && call.name !== 'drop') throw badArgument('name', 'be retry or drop', call.name);
  if (typeof id !== 'string') throw badArgument('id', 'be the id of a timer, an effect or a message', id);
  return (parts) => {
    const found = parts.outbox.find(id);
    if (found === undefined && call.name === 'drop' && dropWaitingTimer(parts.outbox, id)) return true;
    if (found !== undefined) {
      if (call.name === 'drop') drop(parts, found);
      else if (force !== true) retry(parts, found);
      else if (lacksCommand(found.item, parts)) return false;
      else retry(parts, { ...found, item: forced(found.item, parts) });
    }
    const isWaiting = found !== undefined && !found.suffix.startsWith(FAILED_PREFIX);
    // No listing shows the record of work that was retried, so nobody would drop its arguments.
    const endsRecord = !isWaiting && (call.name === 'drop' || found !== undefined);
    return (endsRecord && dropRecords(parts.outbox, id)) || found !== undefined;
  };
}

/** Returns whether it was found. */
function dropWaitingTimer(outbox: ProposedOutbox, id: string): boolean {
  const { changes } = outbox;
  if (changes.state.current.version === 0 || changes.timers.timerOf(id) === undefined) return false;
  outbox.dropTimer(id);
  return true;
}

/** The timer of a `done` or `failed` is also found by the id of its work. */
function dropRecords(outbox: ProposedOutbox, id: string): boolean {
  return outbox.reviseRecords((record) => (record.id === id || workOfTimer(record.id)?.id === id ? undefined : record));
}

function retry({ outbox, nowMs, newId }: EditParts, { suffix, item }: StoredItem): void {
  if (item.isCommand === true) return outbox.retryCommand({ suffix, item });
  // Its crashes stay on record, so an effect that is not mended runs alone, and is parked again after one more.
  const due = { ...item, parked: false, retryAtMs: undefined };
  if (!suffix.startsWith(FAILED_PREFIX)) return outbox.rewrite(suffix, due);
  const { puts, deletes } = outbox.changes;
  const again = { ...due, retriedAfter: item.failures, failedAtMs: undefined };
  deletes.push(suffix);
  if (item.to === undefined) {
    puts.push({
      suffix: EFFECT_PREFIX + itemName(nowMs, item.id),
      value: encodeChecked({ ...again, runner: NO_RUNNER }),
    });
  } else {
    // Under its old id, the receiver might answer from the receipt of the refusal.
    puts.push({ suffix: queueOf(item.to), value: encodeChecked({ ...again, id: newId() }) });
  }
}

function drop({ outbox, nowMs }: EditParts, { suffix, item }: StoredItem): void {
  if (suffix.startsWith(FAILED_PREFIX)) return outbox.delete(suffix);
  const dropped = { ...item, dropped: true };
  // Only the receiver knows whether a message has run. If `failed` ran for one that has, a refund would create money.
  if (item.to !== undefined) return outbox.rewrite(suffix, dropped);
  const mayBeRunning = item.runner !== NO_RUNNER;
  const error: Failure = mayBeRunning ? { ...DROPPED, outcome: 'unknown' } : withOutcome(DROPPED, item);
  outbox.end([{ suffix, item: dropped, error }], nowMs);
}
