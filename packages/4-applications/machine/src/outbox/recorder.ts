import { equals } from '@flotilla/bytes';
import type { ClusterNode } from '@flotilla/cluster';
import { notReady } from '@flotilla/errors/internal';
import { intactOutboxItem, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { withInstanceKey } from '@flotilla/protocol/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { Proposer } from '../leader/proposer.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import { type AttemptEnd, attemptOf, interrupted, NO_RUNNER, withOutcome } from './effect-item.js';
import { type AttemptReport, RECORD_ATTEMPT } from './effect-requests.js';
import type { MailRouter } from './mail-requests.js';
import { type StoredInstance, type Turn, valueAt } from './outbox-keeper.js';
import { EFFECT_PREFIX } from './outgoing.js';
import type { Ending, FailedItem, ProposedOutbox, StoredItem } from './proposed-outbox.js';

interface RecorderParts {
  readonly node: ClusterNode;
  readonly router: MailRouter;
  readonly clock: CheckedClock;
  readonly proposerFor: (group: number) => Proposer;
  readonly onFailed: (address: InstanceAddress, failed: FailedItem, stack?: string) => void;
}

/** Logs what has become of effects and messages. Each method makes one try, and resolves once its entry is applied. */
export class Recorder {
  /** Takes the end of an attempt to whichever member leads the instance now. */
  readonly report: (report: AttemptReport) => Promise<boolean>;
  readonly #parts: RecorderParts;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
    this.report = parts.router.connect(RECORD_ATTEMPT, (report) => this.#record(report));
  }

  /** Replaces the item of an effect. @throws {FlotillaError} NotReady unless it still has the value `before` */
  async replace(turn: Turn, before: Uint8Array, item: StoredOutboxItem): Promise<void> {
    const suffix = turn.queue.prefix;
    const isReplaced = await this.#edit(turn, (outbox) => {
      const present = outbox.read(suffix);
      if (present === undefined || !equals(present, before)) return false;
      outbox.rewrite(suffix, item);
      return true;
    });
    if (!isReplaced) throw notReady('the effect has changed meanwhile');
  }

  /** Ends messages that their receiver has run or refused. */
  async delivered(turn: Turn, endings: readonly Omit<Ending, 'item'>[]): Promise<void> {
    const failures = await this.#edit(turn, (outbox) => {
      const waiting = endings.flatMap(({ suffix, error }) => {
        const item = outbox.itemAt(suffix);
        return item?.to === undefined
          ? []
          : { suffix, item, error: error && { ...error, to: withInstanceKey(item.to) } };
      });
      return outbox.end(waiting, this.#parts.clock.nowMs());
    });
    for (const failed of failures) this.#parts.onFailed(turn.address, failed);
  }

  async #record(report: AttemptReport): Promise<boolean> {
    const { node, router, onFailed } = this.#parts;
    const { to, suffix, end } = report;
    const group = router.groupOf(to);
    router.ledTerm(group);
    const place = router.placeOf(group, to);
    const failures = await this.#edit(place, (outbox) => {
      const item = outbox.itemAt(suffix);
      return counts(report, item) ? this.#apply(outbox, { suffix, item }, end) : undefined;
    });
    for (const failed of failures ?? []) onFailed(place.address, failed, end.kind === 'threw' ? end.stack : undefined);
    if (failures !== undefined) return true;
    // The store may lag, and a pending entry may be lost. A result that is dropped by mistake costs another run.
    await node.readIndex(group);
    if (!counts(report, intactOutboxItem(valueAt(router.placeOf(group, to), suffix)))) return false;
    throw notReady('the effect has changed meanwhile');
  }

  #apply(outbox: ProposedOutbox, { suffix, item }: StoredItem, end: AttemptEnd): readonly FailedItem[] {
    const nowMs = Math.floor(this.#parts.clock.nowMs());
    if (end.kind === 'returned' || end.kind === 'returnedWithDetails') {
      return outbox.end([{ ...end, suffix, item: { ...item, trace: end.trace ?? item.trace } }], nowMs);
    }
    if (end.kind === 'stopped' || end.kind === 'cutOff') {
      // Nobody wants the rest of its work, and its arguments must not outlast the instance as failed work.
      if (end.kind === 'cutOff' && outbox.isOrphan(item)) outbox.delete(suffix);
      else outbox.rewrite(suffix, interrupted(item, 'stop'));
      return [];
    }
    const { pauseMs } = end;
    const ended = { ...item, runner: NO_RUNNER, crashes: 0, timedOut: end.timedOut || item.timedOut === true };
    if (end.kind === 'waitsForTenant') ended.retriedAfter = (item.retriedAfter ?? 0) + 1;
    const error = withOutcome(end.error, ended);
    if (pauseMs === undefined) return outbox.end([{ suffix, item: ended, error }], nowMs);
    outbox.rewrite(suffix, { ...ended, failures: item.failures + 1, error, pauseMs, retryAtMs: nowMs + pauseMs });
    return [];
  }

  #edit<T>(place: StoredInstance, edit: (outbox: ProposedOutbox) => T): Promise<T> {
    return this.#parts.proposerFor(place.group).edit(place, edit);
  }
}

/**
 * A success counts from any attempt, however late, unless that has written to its instance: the next one may have
 * written over it. Any other end counts only from the present attempt.
 */
function counts(
  { suffix, runner, attempt, end }: AttemptReport,
  item: StoredOutboxItem | undefined,
): item is StoredOutboxItem {
  if (item === undefined || !suffix.startsWith(EFFECT_PREFIX)) return false;
  const isForAll = end.kind === 'returned' || (end.kind === 'returnedWithDetails' && !end.hasWritten);
  return isForAll || (item.runner === runner && attemptOf(item) === attempt);
}
