import { KvStateMachine } from '@flotilla/kv';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { STORED_PREFIX } from '../instance/instance-address.js';
import { JobQueues } from './job-queues.js';
import { KeyWalks } from './key-walks.js';

test('the readers of a store share one walk, which goes on if one of them throws', () => {
  const { store } = new KvStateMachine();
  for (const name of 'abc') store.put(STORED_PREFIX + name, new Uint8Array(0), 0);
  store.commit();
  const walks = new KeyWalks(new JobQueues(new VirtualWorld().createRuntime()));
  const seen: string[] = [];
  for (const reader of [1, 2]) {
    walks.add(store, {
      visit: (key) => {
        if (reader === 1 && key.endsWith('b')) throw new Error('unreadable');
        seen.push(`${reader} ${key.at(-1)}`);
      },
      done: () => seen.push(`${reader} done`),
      failed: () => seen.push(`${reader} failed`),
    });
  }
  walks.start();
  walks.start();
  expect(seen).toEqual(['1 a', '2 a', '1 failed', '2 b', '2 c', '2 done']);
});
