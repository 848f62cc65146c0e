import { utf8Decode } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { encodeErrorReply } from '@flotilla/protocol/internal';
import { basicRuntime } from '@flotilla/runtime/system';
import { expect, test } from 'vitest';
import type { NodeLinks } from '../connection/node-links.js';
import { FlotillaAdmin } from './flotilla-admin.js';

const NODE = 'mem://n1:1';
const PIN = 'ab'.repeat(32);

/** The JSON that a call sends to a node that refuses everything. */
async function sentBy(call: (admin: FlotillaAdmin) => Promise<unknown>): Promise<string[]> {
  const sent: string[] = [];
  const refusal = new FlotillaError('InvalidArgument', { message: 'no', details: { argument: 'op', reason: 'no' } });
  const request = async (bytes: Uint8Array): Promise<Uint8Array> => {
    sent.push(utf8Decode(bytes.subarray(1)));
    return encodeErrorReply(refusal);
  };
  const link = { address: NODE, usable: true, forgetFailure: () => undefined, request };
  const links = { open: () => [], reaches: () => true, at: () => link } as unknown as NodeLinks;
  const timeouts = { requestTimeoutMs: 1_000, attemptTimeoutMs: 1_000 };
  const admin = new FlotillaAdmin({
    links,
    runtime: basicRuntime,
    endpoints: [NODE],
    addresses: () => [],
    ...timeouts,
  });
  await expect(call(admin)).rejects.toMatchObject({ details: refusal.details });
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
  ['{"op":"split","group":1}', (admin) => admin.split(1, { force: false })],
  ['{"op":"split","group":1,"vshards":[7],"force":true}', (admin) => admin.split(1, { force: true, vshards: [7] })],
  ['{"op":"migrate","vshard":7,"node":2,"force":true}', (admin) => admin.migrate(7, 2, { force: true })],
  ['{"op":"setReplicationFactor","factor":5,"wait":false}', (admin) => admin.setReplicationFactor(5)],
  [
    '{"op":"repair","dryRun":true,"startLostGroupsEmpty":false,"groups":[1],"lostNodes":[3]}',
    (admin) => admin.repair({ lostNodes: [3], groups: [1], dryRun: true }),
  ],
])('an admin call sends exactly %s', async (json, call) => {
  expect(await sentBy(call)).toEqual([json]);
});
