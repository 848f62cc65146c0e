import { expect, test } from 'vitest';
import { JournalHistory } from './journal-history.js';

const violation = (invariant: string): unknown => expect.objectContaining({ invariant });

/** A history in which the tenant "a" has acknowledged the entry 1. */
function withOneEntry(): JournalHistory {
  const history = new JournalHistory();
  history.listed(history.begin('a', 'append'), [1]);
  return history;
}

test('a stale read may miss an entry, and an append of unknown outcome may take effect or not', () => {
  const history = withOneEntry();
  history.begin('a', 'append');
  history.begin('a', 'append');
  history.listed(history.begin('a', 'stale read'), []);
  history.listed(history.begin('a', 'read'), [1, 3]);
  history.removed(history.begin('a', 'remove'), true);
  history.removed(history.begin('a', 'remove'), true);
  expect(history.check()).toBe(0);
});

test.each<[string, (history: JournalHistory) => void]>([
  ['a read that misses an entry', (history) => history.listed(history.begin('a', 'read'), [])],
  ['an append that overwrites an entry', (history) => history.listed(history.begin('a', 'append'), [2])],
  ['a removal that misses its tenant', (history) => history.removed(history.begin('a', 'remove'), false)],
  ['a removal of a tenant that never was', (history) => history.removed(history.begin('b', 'remove'), true)],
])('%s is not linearizable', (_name, record) => {
  const history = withOneEntry();
  record(history);
  expect(() => history.check()).toThrow(violation('linearizability'));
});

test.each<[string, (history: JournalHistory) => void]>([
  ['twice', (history) => history.listed(history.begin('a', 'read'), [1, 1])],
  ['in another tenant', (history) => history.listed(history.begin('b', 'read'), [1])],
  [
    'although its command has failed',
    (history) => {
      history.failed(history.begin('a', 'append'));
      history.listed(history.begin('a', 'stale read'), [1, 2]);
    },
  ],
])('an entry must not be listed %s', (_name, record) => {
  expect(() => record(withOneEntry())).toThrow(violation('exactly-once'));
});
