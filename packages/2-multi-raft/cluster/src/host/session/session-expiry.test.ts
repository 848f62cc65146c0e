import { utf8Encode } from '@flotilla/bytes/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { MemoryLogEngine } from '@flotilla/storage/memory';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { copyOfKeyedSessionLayer } from '../../../test/second-copy.js';
import { MemorySnapshots } from '../../../test/world/disk.js';
import { RecordingMachine } from '../../../test/world/recording-machine.js';
import { HostedGroups } from '../group-set/hosted-groups.js';
import { RaftLoop } from '../raft-loop/raft-loop.js';
import { SessionExpiry } from './session-expiry.js';

test('the leader expires sessions that were idle for their TTL, and keeps those in use, and all during long work', async () => {
  const SessionStateMachine = await copyOfKeyedSessionLayer();
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const machine = new SessionStateMachine(new RecordingMachine());
  const groups = new HostedGroups({ nodeId: 1, runtime, stateMachine: () => machine });
  const loop = new RaftLoop({
    groups,
    log: new MemoryLogEngine(),
    snapshots: new MemorySnapshots(),
    peers: {
      attach: () => undefined,
      send: () => false,
      openSnapshotStream: () => Promise.reject(new Error('no peers')),
      flowOf: () => undefined,
      breakAll: () => undefined,
    },
    runtime,
  });
  await world.settle(loop.start([{ group: 1, incarnation: 0, founders: [1] }]));
  groups.campaign(1);
  await world.runUntil(() => groups.status(1).role === 'leader');
  using expiry = new SessionExpiry({ groups, runtime });
  expect(expiry).toBeDefined();
  const id = (n: number): Uint8Array => new Uint8Array(16).fill(n);
  const propose = (envelope: Parameters<typeof encodeSessionEnvelope>[0]) =>
    world.settle(groups.proposeToGroup(1, encodeSessionEnvelope(envelope)));
  for (const n of [1, 2, 3])
    await propose({ kind: 'register', clientId: id(n), vshard: 0, ttlMs: n === 3 ? 60_000 : 5_000 });
  for (let sequence = 1; sequence <= 10; sequence++) {
    await propose({ kind: 'command', clientId: id(1), sequence, acknowledged: 0, vshard: 0, command: utf8Encode('x') });
    await world.advance(1_000);
  }
  const open = (): number[] => [...machine.sessions.all()].map(({ clientId }) => clientId[0] as number).sort();
  expect(open()).toEqual([1, 3]);
  await world.advance(3_000);
  expect(open()).toEqual([1, 3]);
  await world.advance(3_000);
  expect(open()).toEqual([3]);
  const work = vi.spyOn(machine, 'runningAhead', 'get').mockReturnValue({ hasLongWork: true } as never);
  await world.advance(60_000);
  expect(open()).toEqual([3]);
  work.mockRestore();
  await world.advance(2_000);
  expect(open()).toEqual([]);
  await loop.stop();
});
