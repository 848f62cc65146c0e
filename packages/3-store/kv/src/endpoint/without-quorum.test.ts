import { isFlotillaError } from '@flotilla/errors';
import {
  ALL_KEYS,
  answerOf,
  type Consistency,
  decodeAnswer,
  decodeJsonReply,
  encodeAdminRequest,
  encodeCommand,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import { FakeConnection } from '../../test/fake-connection.js';
import { FakeNode } from '../../test/fake-node.js';
import { KvEndpoint } from '../endpoint.js';
import { KvGroups } from '../internal.js';

const KEYSPACE = 1;
const utf8 = (text: string) => new TextEncoder().encode(text);

let world: VirtualWorld;
let groups: KvGroups;
let node: FakeNode;
let client: FakeConnection;
let lastId = 0;

beforeEach(() => {
  world = new VirtualWorld();
  groups = new KvGroups();
  node = new FakeNode(groups, world.createRuntime(), 2);
});

function serve(): void {
  const runtime = world.createRuntime();
  // It serves for as long as the test lasts.
  new KvEndpoint({ node, groups, runtime });
  client = new FakeConnection();
  node.accept?.(client);
}

/** The code of the error that a request ends with, or the revision of its answer. */
async function outcome(say: Parameters<FakeConnection['send']>[0]): Promise<{ code?: string; message?: string }> {
  client.send(say);
  await world.advance(1);
  const [message] = client.about(lastId);
  if (message?.kind !== 'answer') throw new Error('no answer');
  try {
    decodeAnswer(answerOf(message.body));
    return {};
  } catch (error) {
    if (!isFlotillaError(error)) throw error;
    return { code: error.code, message: error.message };
  }
}

function read(consistency: Consistency) {
  const command = encodeCommand({ keyspace: KEYSPACE, operation: rangeOperation({ key: utf8('k'), end: undefined }) });
  return outcome((writer) => writer.read(++lastId, 1, consistency, command));
}

function put() {
  const command = encodeCommand({ keyspace: KEYSPACE, operation: putOperation(utf8('k'), utf8('v')) });
  return outcome((writer) => writer.propose(++lastId, 1, encodeSessionEnvelope({ kind: 'bare', command })));
}

test('a read of many groups asks the quorum, unless it is of a revision that the leader has applied', async () => {
  serve();
  const asksQuorum = async (revision: number, more = {}): Promise<boolean> => {
    const [before, operation] = [node.reads, rangeOperation(ALL_KEYS, more)];
    const reads = [{ group: 1, splits: 0, revision, isCompacted: false }];
    const command = encodeCommand({ keyspace: 0, operation });
    expect(await outcome((writer) => writer.mergedRead(++lastId, reads, 'linearizable', command))).toEqual({});
    return node.reads > before;
  };
  const listing = { of: 'instances', within: { key: utf8('_machine/{'), end: utf8('_machine/|') } };
  const asked = [
    await asksQuorum(0),
    await asksQuorum(1),
    await asksQuorum(2),
    await asksQuorum(1, { listing, keysOnly: true }),
  ];
  expect(asked).toEqual([true, false, true, true]);
});

describe('a group without a quorum', () => {
  test('refuses writes, linearizable reads and admin changes with QuorumLost and the voter counts', async () => {
    serve();
    node.elect(1, 0);
    node.voters = { voters: 3, reachable: 1 };
    const missing = 'group 1 has no leader: 1 of 3 voters reachable, 2 needed';
    for (const { code, message } of [await put(), await read('linearizable')]) {
      expect([code, message]).toEqual(['QuorumLost', expect.stringContaining(missing)]);
    }
    const reply = await client.ask(encodeAdminRequest({ op: 'membersRemove', node: 2 }));
    expect(() => decodeJsonReply(reply)).toThrow('group 0 has no leader: 1 of 3 voters reachable, 2 needed');
  });

  test('differs from a group in an election, which answers NotLeader', async () => {
    serve();
    node.elect(1, 0);
    node.voters = { voters: 3, reachable: 2 };
    expect((await read('linearizable')).code).toBe('NotLeader');
  });

  test('serves stale reads if it has seen a leader since the start', async () => {
    serve();
    node.elect(1, 0);
    node.voters = { voters: 3, reachable: 1 };
    expect(await read('stale')).toEqual({});
  });

  test('serves stale reads after a restart too, once it has waited for a leader in vain', async () => {
    node.leads.set(1, 0);
    node.voters = { voters: 3, reachable: 1 };
    serve();
    expect((await read('stale')).code).toBe('NotReady');
    await world.advance(3_000);
    expect(await read('stale')).toEqual({});
    node.voters = { voters: 3, reachable: 2 };
    expect((await read('stale')).code).toBe('NotReady');
  });
});

describe('a node whose disk is full or hangs', () => {
  test('ends its watches, refuses new ones, and serves only stale reads', async () => {
    serve();
    const watch = (id: number) => ({
      id,
      group: 1,
      keyspace: KEYSPACE,
      range: ALL_KEYS,
      startRevision: 0,
      prevKv: false,
      noPut: false,
      noDelete: false,
      progress: false,
    });
    client.send((writer) => writer.watch(watch(901)));
    await world.advance(1);
    expect(client.about(901).map(({ kind }) => kind)).toEqual(['watchStarted']);
    node.isDiskStuck = true;
    client.send((writer) => writer.watch(watch(902)));
    await world.advance(3_000);
    for (const id of [901, 902]) expect(client.about(id).at(-1)).toMatchObject({ error: { code: 'NotReady' } });
    expect((await read('follower')).code).toBe('NotReady');
    expect(await read('stale')).toEqual({});
  });
});
