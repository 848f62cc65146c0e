import { utf8Encode } from '@flotilla/bytes/internal';
import { addressOf } from '@flotilla/machine/internal';
import { returned } from '@flotilla/machine-format/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { FollowedTenants } from './followed-tenants.js';

test('slow followed queries take a sixth of the time, and new and old followers take turns', async () => {
  const world = new VirtualWorld();
  const [runtime, ran] = [world.createRuntime(), [] as string[]];
  const followed = new FollowedTenants(
    { runtime, signal: new AbortController().signal } as never,
    async (_, { calls }) => {
      ran.push(calls[0]!.name);
      return [returned(1), { hasReadCaller: false, ms: 20 }];
    },
  );
  const request = { group: 1, store: () => ({ latest: () => undefined }), defer() {}, answer() {} };
  const follow = (name: string, seen?: string): void =>
    followed.add(request as never, addressOf(utf8Encode('_machine/{a}')), {
      version: 0,
      seen,
      calls: [{ name, args: new Uint8Array(0) }],
    });
  for (let at = 0; at < 100; at++) follow(`old ${at}`, 'stamp digest');
  await world.advance(1_000);
  expect(ran).toHaveLength(10);
  for (const name of ['new 1', 'new 2']) follow(name);
  await world.advance(450);
  expect(ran.slice(10, 14)).toEqual(['new 1', 'old 10', 'new 2', 'old 11']);
});
