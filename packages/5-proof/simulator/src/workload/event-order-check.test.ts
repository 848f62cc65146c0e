import { utf8Encode } from '@flotilla/bytes/internal';
import { KeyValuePair, type WatchBatch } from '@flotilla/client/internal';
import { FlotillaError } from '@flotilla/errors';
import { expect, test } from 'vitest';
import { ClientHistory } from './client-history.js';
import { EventOrderCheck } from './event-order-check.js';

const pair = (key: string, value: string, modRevision: number, version: number): KeyValuePair =>
  new KeyValuePair({
    key: utf8Encode(key),
    value: utf8Encode(value),
    createRevision: 1,
    modRevision,
    version,
    lease: 0,
  });
const put = (key: string, value: string, revision: number, version: number): WatchBatch => ({
  group: 1,
  revision,
  events: [{ type: 'put', kv: pair(key, value, revision, version), prevKv: undefined }],
});
const deletion = (key: string, revision: number): WatchBatch => ({
  group: 1,
  revision,
  events: [{ type: 'delete', kv: pair(key, '', revision, 0), prevKv: undefined }],
});

function checked(...batches: readonly WatchBatch[]): EventOrderCheck {
  const check = new EventOrderCheck();
  for (const batch of batches) check.check(batch);
  return check;
}

/** A history with one acknowledged put of the key `k`, and one that definitely failed. */
function historyOf(acknowledged: string, refused: string): ClientHistory {
  const history = new ClientHistory();
  const begin = (value: string) => history.begin('p0', history.nextNumber(), { type: 'put', key: 'k', value }, 'write');
  const details = { operation: 'put', ms: 1 };
  history.succeed(begin(acknowledged), null);
  history.fail(begin(refused), new FlotillaError('Timeout', { message: 'never sent', details, outcome: 'definite' }));
  return history;
}

test('accepts events that are in order and have no gap', () => {
  const check = checked(put('k', 'a', 2, 1), put('k', 'b', 3, 2), deletion('k', 4), put('k', 'c', 6, 1));
  check.final = new Map([['k', pair('k', 'c', 6, 1)]]);
  check.checkWrites(historyOf('b', 'x'));
  expect(check.missing()).toBeUndefined();
});

test.each([
  ['a lost event', [put('k', 'a', 2, 1), put('k', 'c', 4, 3)], /version 3 after 1/],
  ['an event that comes twice', [put('k', 'a', 2, 1), put('k', 'a', 2, 1)], /came late or twice/],
  ['events in the wrong order', [put('k', 'a', 3, 1), put('j', 'b', 2, 1)], /came late or twice, after revision 3/],
  ['a lost deletion', [put('k', 'a', 2, 1), put('k', 'b', 4, 1)], /version 1 after 1/],
  ['the deletion of a key that does not exist', [deletion('k', 2)], /deletes a key that did not exist/],
  ['a write that is applied twice', [put('k', 'a', 2, 1), put('k', 'a', 3, 2)], /written twice/],
  ['an event beyond its batch', [{ ...put('k', 'a', 5, 1), revision: 4 }], /in a batch up to revision 4/],
] satisfies [string, WatchBatch[], RegExp][])('detects %s', (_, batches, message) => {
  expect(() => checked(...batches)).toThrow(message);
});

test('detects that the last event of a key is missing', () => {
  const check = checked(put('k', 'a', 2, 1));
  check.final = new Map([['k', pair('k', 'b', 3, 2)]]);
  expect(check.missing()).toBe('k is at revision 3, but the watch has reported 2');
});

test('detects an acknowledged write without an event, and a failed write with one', () => {
  const check = checked(put('k', 'a', 2, 1), put('k', 'b', 3, 2));
  expect(() => check.checkWrites(historyOf('c', 'x'))).toThrow('c to k by p0 was acknowledged, but has no event');
  expect(() => check.checkWrites(historyOf('b', 'a'))).toThrow(/a to k by p0 definitely failed .* but has an event/);
});
