import { malformedFrame, notReady } from '@flotilla/errors/internal';
import { expect, test } from 'vitest';
import { SnapshotBases } from './snapshot-bases.js';

/** The base of a snapshot for a member that answers in this way. */
function baseIf(call: () => Promise<number>): Promise<number> {
  const internals = { member: { peers: { call } }, requests: { handle: () => undefined } };
  const bases = new SnapshotBases();
  bases.start({ internals: () => internals } as never, () => 0);
  return bases.of(2, 1);
}

test('a snapshot leaves out what its receiver says that it has', async () => {
  expect(await baseIf(() => Promise.resolve(40))).toBe(40);
});

test('a receiver that does not know the question gets a whole snapshot', async () => {
  expect(await baseIf(() => Promise.reject(malformedFrame('unknown request')))).toBe(0);
});

test('a question that fails ends the attempt, so that it does not cost a whole snapshot', async () => {
  await expect(baseIf(() => Promise.reject(notReady('no connection')))).rejects.toMatchObject({ code: 'NotReady' });
});
