import { expect, test } from 'vitest';
import type { AccessState } from '../metadata/access-state.js';
import { recoveredAccess } from './recovered-access.js';

function access(keys: Record<string, number>, subjects: Record<string, number>, certificates: string[]): AccessState {
  return {
    keys: new Map(Object.entries(keys).map(([id, addedAtMs]) => [id, { jwk: id, addedAtMs }])),
    subjects: new Map(Object.entries(subjects)),
    revokedUpToMs: 0,
    certificates: new Set(certificates),
  };
}

test('what either the node or the backup has taken away stays away, and a key from after the backup stays', () => {
  const own = access({ kept: 1, removedInBackup: 2, later: 60 }, { ada: 70, bob: 3 }, ['0a']);
  const state = access({ kept: 1, removedHere: 3 }, { ada: 4, bob: 40 }, ['0b']);
  expect(recoveredAccess(own, { savedAccess: { state, timeMs: 50 }, keepTokens: true }, 100)).toEqual(
    access({ kept: 1, later: 60 }, { ada: 70, bob: 40 }, ['0a', '0b']),
  );
});
