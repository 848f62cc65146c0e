import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { MetadataView } from '../metadata/metadata-view.js';
import { ReplicaKeeper } from './replica-keeper.js';

/** A node that restarts with a replica of group 1, of which its view knows nothing. */
function restarted({ isStarted = true, openedAt = 0 } = {}) {
  const world = new VirtualWorld();
  const save = vi.fn<() => Promise<void>>(async () => undefined);
  const removeGroup = vi.fn<() => Promise<void>>(async () => undefined);
  const addGroupAsLearner = vi.fn<() => void>();
  const host = {
    addGroupAsLearner,
    nodeId: 2,
    prepareRemoval: async () => undefined,
    removeGroup,
  };
  const keeper = new ReplicaKeeper({
    host: host as unknown as HostedGroups,
    view: new MetadataView({ ...EMPTY_METADATA, index: 7 }),
    held: [{ group: 1, incarnation: 0, founders: undefined, established: true, openedAt }],
    save,
    failed: () => undefined,
  });
  if (isStarted) keeper.start();
  const dropsAfter = async (call: 'reconcile' | 'start' | 'viewConfirmed'): Promise<number> => {
    keeper[call]();
    await world.advance(1);
    return removeGroup.mock.calls.length;
  };
  return { keeper, addGroupAsLearner, save, dropsAfter };
}

test('after a restart, a replica is dropped only once the view is confirmed', async () => {
  const { dropsAfter } = restarted();
  expect(await dropsAfter('reconcile')).toBe(0);
  expect(await dropsAfter('viewConfirmed')).toBe(1);
});

test('nothing is dropped before the listed replicas are open', async () => {
  const { dropsAfter } = restarted({ isStarted: false });
  expect(await dropsAfter('viewConfirmed')).toBe(0);
  expect(await dropsAfter('start')).toBe(1);
});

test('a view from before the replica was opened drops nothing, even if a deposed leader confirms it', async () => {
  expect(await restarted({ openedAt: 8 }).dropsAfter('viewConfirmed')).toBe(0);
});

test('a drop that a full disk refused is retried without a change of the view', async () => {
  const { save, dropsAfter } = restarted();
  save.mockRejectedValueOnce(new Error('no space'));
  expect(await dropsAfter('viewConfirmed')).toBe(0);
  expect(await dropsAfter('viewConfirmed')).toBe(1);
});

test('a replica that a starting node refused is opened by the retry', async () => {
  const { keeper, addGroupAsLearner } = restarted();
  const replica = { group: 2, incarnation: 0, voters: [1], learners: [], metadataIndex: 8 };
  addGroupAsLearner.mockImplementationOnce(() => {
    throw new Error('not started');
  });
  await expect(keeper.open(replica)).rejects.toThrow('not started');
  await keeper.open(replica);
  expect(addGroupAsLearner).toHaveBeenCalledTimes(2);
});
