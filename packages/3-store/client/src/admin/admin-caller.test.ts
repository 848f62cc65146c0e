import { utf8Decode } from '@flotilla/bytes/internal';
import { FlotillaError, shutdown } from '@flotilla/errors/internal';
import { encodeErrorReply } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import type { NodeLinks } from '../connection/node-links.js';
import { FlotillaAdmin } from './flotilla-admin.js';

const NODE = 'mem://n1:1';
const PIN = 'ab'.repeat(32);
const refusal = new FlotillaError('InvalidArgument', { message: 'no', details: { argument: 'op', reason: 'no' } });

function adminOf(request: (bytes: Uint8Array) => Promise<Uint8Array>, runtime: Runtime): FlotillaAdmin {
  const link = { address: NODE, usable: true, forgetFailure: () => undefined, request };
  const links = { open: () => [], reaches: () => true, at: () => link } as unknown as NodeLinks;
  const timeouts = { requestTimeoutMs: 1_000, attemptTimeoutMs: 1_000 };
  return new FlotillaAdmin({
    links,
    runtime,
    endpoints: [NODE],
    addresses: () => [],
    ...timeouts,
  });
}

/** The JSON that a call sends to a node that refuses everything. */
async function sentBy(call: (admin: FlotillaAdmin) => Promise<unknown>): Promise<string[]> {
  const sent: string[] = [];
  const request = async (bytes: Uint8Array): Promise<Uint8Array> => {
    sent.push(utf8Decode(bytes.subarray(1)));
    return encodeErrorReply(refusal);
  };
  await expect(call(adminOf(request, manualRuntime()))).rejects.toMatchObject({ details: refusal.details });
  return sent;
}

test.each<[string, (admin: FlotillaAdmin) => Promise<unknown>]>([
  ['{"op":"nodeStatus"}', (admin) => admin.nodeStatus(NODE)],
  ['{"op":"stores"}', (admin) => admin.stores(NODE)],
  ['{"op":"vshards","groups":[]}', (admin) => admin.vshards(NODE)],
  ['{"op":"membersList"}', (admin) => admin.members.list()],
  ['{"op":"membersAdd"}', (admin) => admin.members.add()],
  ['{"op":"membersAdd","nodeId":4}', (admin) => admin.members.add({ nodeId: 4 })],
  ['{"op":"membersRemove","node":2}', (admin) => admin.members.remove(2)],
  ['{"op":"membersReplace","oldNode":2,"newNode":4}', (admin) => admin.members.replace(2, 4)],
  ['{"op":"membersKeep","node":2}', (admin) => admin.members.keep(2)],
  ['{"op":"membersCordon","node":2}', (admin) => admin.members.cordon(2)],
  ['{"op":"membersCordonFor","node":2,"durationMs":5000}', (admin) => admin.members.cordon(2, { durationMs: 5_000 })],
  ['{"op":"erase"}', (admin) => admin.erase()],
  ['{"op":"pauseMoves"}', (admin) => admin.pauseMoves()],
  ['{"op":"resumeMoves"}', (admin) => admin.resumeMoves()],
  ['{"op":"membersUncordon","node":2}', (admin) => admin.members.uncordon(2)],
  [`{"op":"membersPin","node":2,"add":["${PIN}"],"remove":[]}`, (admin) => admin.members.pin(2, { add: [PIN] })],
  ['{"op":"transfer","group":1,"to":2}', (admin) => admin.transfer(1, 2, { timeoutMs: 500 })],
  ['{"op":"rebalance","dryRun":false}', (admin) => admin.rebalance()],
  ['{"op":"rebalanceLog"}', (admin) => admin.rebalanceLog()],
  ['{"op":"split","group":1,"vshards":[7]}', (admin) => admin.split(1, { vshards: [7] })],
  ['{"op":"migrate","vshard":7,"node":2}', (admin) => admin.migrate(7, 2)],
  ['{"op":"setReplicationFactor","factor":5,"wait":false}', (admin) => admin.setReplicationFactor(5)],
  [
    '{"op":"repair","dryRun":true,"startLostGroupsEmpty":false,"groups":[1],"lostNodes":[3]}',
    (admin) => admin.repair({ lostNodes: [3], groups: [1], dryRun: true }),
  ],
])('an admin call sends exactly %s', async (json, call) => {
  expect(await sentBy(call)).toEqual([json]);
});

test('a slow call is sent again if its node is lost after the time in which one must accept it', async () => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  let attempts = 0;
  const request = async (): Promise<Uint8Array> => {
    if (attempts++ > 0) return encodeErrorReply(refusal);
    await delay(runtime, 5_000);
    throw shutdown('the node stops', { outcome: 'unknown' });
  };
  const failure = adminOf(request, runtime)
    .erase()
    .catch(({ code }) => code);
  await world.advance(10_000);
  expect([await failure, attempts]).toEqual([refusal.code, 2]);
});

test.each([
  { error: shutdown('the node stops', { outcome: 'unknown' }), afterMs: 5_000, code: refusal.code },
  { error: shutdown('the node stops', { outcome: 'unknown' }), afterMs: 0, code: 'Timeout' },
  {
    error: new FlotillaError('Internal', { message: 'no', details: { reason: 'no' }, outcome: 'unknown' }),
    afterMs: 5_000,
    code: 'Timeout',
  },
])('a slow call that ends 30 times with $error.code after $afterMs ms ends with $code', async (row) => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const admin = adminOf(async () => {
    if (attempts++ === 30) return encodeErrorReply(refusal);
    await delay(runtime, row.afterMs);
    throw row.error;
  }, runtime);
  let attempts = 0;
  await expect(world.settle(admin.erase(), { deadlineMs: 600_000 })).rejects.toMatchObject({ code: row.code });
});
