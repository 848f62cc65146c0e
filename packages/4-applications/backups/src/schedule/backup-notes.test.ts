import { expect, test } from 'vitest';
import { notesOf } from './backup-notes.js';

test('a cluster that is restored from a file knows that the points of its predecessor were encrypted', () => {
  const nothing = { record: undefined, notes: undefined, origin: undefined };
  const notes = { ...notesOf('old', nothing), wasEncrypted: true };
  const stored = { ...nothing, record: { clusterId: 'old', folder: 'old' }, notes };
  expect(notesOf('new', stored).wasEncrypted).toBe(true);
  expect(notesOf('new', { ...stored, origin: { to: 'a', folder: 'old', isEncrypted: false } }).wasEncrypted).toBe(
    false,
  );
});
