import { absentState, KEPT_TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { PendingChanges } from '../instance/pending-changes.js';
import { ProposedOutbox } from './proposed-outbox.js';

test('a removal deletes each kept timer once, and none that a pending entry has deleted', () => {
  const [kept, cancelledBefore, cancelledNow] = ['1', '2', '3'].map((id) => KEPT_TIMER_PREFIX + id) as [
    string,
    string,
    string,
  ];
  const keyChanges = [
    new Map([kept, cancelledBefore, cancelledNow].map((suffix) => [suffix, new Uint8Array(1)])),
    new Map([[cancelledBefore, undefined]]),
  ];
  const pipeline = { address: { stored: '\0_machine/{a}' }, store: { ascending: () => [] }, keyChanges };
  const changes = new PendingChanges(absentState());
  changes.deletes.push(cancelledNow);
  new ProposedOutbox(pipeline as never, changes).deleteKeptTimers();
  expect(changes.deletes).toEqual([cancelledNow, kept]);
});
