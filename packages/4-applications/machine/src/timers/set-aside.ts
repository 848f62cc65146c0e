import { publicItemOf } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { ProposedOutbox } from '../outbox/proposed-outbox.js';
import { itemOfTimer } from './kept-timers.js';
import type { FailedTimerWork } from './timer-keeper.js';

/** Keeps a due timer until its code is back. @param missing What the code lacks */
export function setAside(
  outbox: ProposedOutbox,
  id: string,
  call: Call,
  missing: string,
  nowMs: number,
): FailedTimerWork {
  const error = { name: 'MissingCodeError', message: missing };
  const item = { ...itemOfTimer(id, call, error, nowMs), failures: 0, awaitsCode: true };
  outbox.dropTimer(id);
  outbox.keepTimer(item);
  return { item: publicItemOf(item), isKept: true, error: `${error.name}: ${missing}` };
}
