// Only the present attempt of an effect may call its instance, as with a fencing token (Kleppmann, 2016).
import { aborted, type FlotillaError } from '@flotilla/errors/internal';
import {
  AWAITED_PREFIX,
  type Head,
  intactOutboxItem,
  type ReadKey,
  type StoredOutboxItem,
} from '@flotilla/machine-format/internal';
import type { AttemptName } from '@flotilla/protocol/internal';
import { attemptOf } from './effect-item.js';
import { EFFECT_PREFIX } from './outgoing.js';

interface PresentAttempt {
  /**
   * The suffixes of the keys that must exist when the attempt's commands apply. That the item has not been rewritten
   * meanwhile follows from the head, which changes with it.
   */
  readonly required: readonly string[];
  /** The version that ordered the effect, and whose code writes the arguments of its calls. */
  readonly version: number | undefined;
}

/** @throws {FlotillaError} Aborted if the attempt may no longer call */
export function checkAttempt({ suffix, runner, number }: AttemptName, head: Head, read: ReadKey): PresentAttempt {
  const item = suffix.startsWith(EFFECT_PREFIX) ? intactOutboxItem(read(suffix)) : undefined;
  if (item === undefined) throw refusal('the effect was cancelled or dropped, or has ended');
  if (item.runner !== runner || attemptOf(item) !== number) throw refusal('another attempt has replaced this one');
  if (isOrphan(item, head, read)) throw refusal('the instance of the effect was removed');
  return { required: hasMark(item) ? [suffix, AWAITED_PREFIX + item.id] : [suffix], version: item.version };
}

/** Whether the instance that ordered an effect is gone. Another may have its key. */
export function isOrphan(item: StoredOutboxItem, head: Head, read: ReadKey): boolean {
  return head.id === 0 || (hasMark(item) && read(AWAITED_PREFIX + item.id) === undefined);
}

/** An effect whose end a command hears of always has a mark. Any other says whether it has one. */
function hasMark({ isMarked, done, failed }: StoredOutboxItem): boolean {
  return isMarked === true || (done ?? failed) !== undefined;
}

function refusal(reason: string): FlotillaError {
  return aborted(`${reason}; nothing was changed`, { outcome: 'definite' });
}
