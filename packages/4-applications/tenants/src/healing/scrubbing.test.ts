import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { scrubTenants } from './scrubbing.js';

test('a pass doubts a file that cannot be opened, and goes on', async () => {
  const world = new VirtualWorld();
  const directory = { isEmpty: false, all: () => ['a', 'b'].map((key) => [key, { pages: 1 }]) };
  const replica = { group: 1, directory, files: { doubt: vi.fn<(key: string) => void>() } };
  const replicas = { all: () => [replica], find: () => replica, caughtUp: async () => replica };
  const checked: string[] = [];
  const check = async (_replica: unknown, key: string): Promise<void> => {
    checked.push(key);
    if (key === 'a')
      throw new FlotillaError('StorageFailed', { message: 'no', details: { operation: 'open', path: key } });
  };
  const member = { runtime: world.createRuntime(), replicas, signal: new AbortController().signal };
  void scrubTenants(member as never, { check } as never);
  await world.advance(900_000);
  expect([checked, replica.files.doubt.mock.calls]).toEqual([['a', 'b'], [['a']]]);
});
