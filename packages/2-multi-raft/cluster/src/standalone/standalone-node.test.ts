import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { expect, test, vi } from 'vitest';
import { RecordingMachine } from '../../test/world/recording-machine.js';
import { RaftNode } from './raft-node.js';

test.each([0, 2, 50])('a stop %i ms into the start rejects it with Shutdown, and frees the address', async (ms) => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const transport = new MemoryNetwork({ runtime }).transport('a', { runtime });
  const listen = transport.listen.bind(transport);
  vi.spyOn(transport, 'listen').mockImplementation((...args) => delay(runtime, 100).then(() => listen(...args)));
  const newNode = async () =>
    new RaftNode({
      id: 1,
      members: new Map([[1, 'mem://a:1']]),
      storage: await world.settle(openStorage({ files: new MemoryFiles({ runtime, latencyMs: () => 1 }), runtime })),
      transport,
      stateMachine: new RecordingMachine(),
      runtime,
    });

  const node = await newNode();
  const starting = expect(node.start()).rejects.toMatchObject({ code: 'Shutdown' });
  await world.advance(ms);
  await world.settle(Promise.all([node.stop(), starting]));

  const next = await newNode();
  await world.settle(next.start());
  await world.settle(next.stop());
});
