import type { NodeInfo } from '@flotilla/routing';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { WIRE_VERSIONS } from '@flotilla/wire';
import { levelCapabilities, SERVING_LEVEL } from '@flotilla/wire/internal';
import { expect, test } from 'vitest';
import type { RequestSender } from '../../host/peers/peer-requests.js';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { MetadataView } from '../metadata/metadata-view.js';
import { JoinServer } from './join-server.js';
import { NODES_MAX, SERVERS_MAX } from './node-limits.js';

const request = {
  node: {
    id: 0,
    name: undefined,
    addresses: [],
    incarnation: 'ab'.repeat(8),
    voter: false,
    versions: WIRE_VERSIONS,
    spkiPins: [],
  },
  learnerOf: [],
};

function from(address: string): RequestSender {
  const hello = {
    role: 'peer' as const,
    versions: WIRE_VERSIONS,
    clusterId: undefined,
    nodeId: 0,
    incarnation: request.node.incarnation,
    clusterEpoch: 0,
    hostEpoch: 1,
    addresses: [],
    capabilities: levelCapabilities(SERVING_LEVEL),
  };
  return { node: 0, hello, remote: { address, tls: undefined, loopback: true } };
}

function follower(addresses: readonly string[]): JoinServer {
  return new JoinServer({
    runtime: new VirtualWorld().createRuntime(),
    view: new MetadataView(EMPTY_METADATA),
    notReady: () => undefined,
    acting: () => false,
    leader: () => ({ node: 2, addresses }),
    propose: () => Promise.reject(new Error('a follower proposes nothing')),
    forward: () => Promise.reject(new Error('nothing is to be passed on')),
    proposeAnywhere: () => Promise.reject(new Error('no joiner has a SPIFFE id')),
    place: () => undefined,
  });
}

const { signal } = new AbortController();

test.each([
  ['ws://10.0.0.9:50000', 'ws://b:2'],
  ['quic://10.0.0.9:50000', 'quic://b:1'],
  ['wt://10.0.0.9:50000', 'quic://b:1'],
])('a joiner that connected by %s is redirected to %s, preferring its scheme', async (joiner, to) => {
  const joining = follower(['quic://b:1', 'ws://b:2']).join(request, from(joiner), signal);
  await expect(joining).rejects.toMatchObject({ code: 'NotLeader', details: { leader: 2, address: to } });
});

test('a redirect to a leader without an address tells the joiner to use forwarding', async () => {
  const joining = follower([]).join(request, from('ws://10.0.0.9:50000'), signal);
  await expect(joining).rejects.toMatchObject({
    code: 'NotLeader',
    details: { leader: 2 },
    message: expect.stringContaining('cannot be dialled'),
  });
});

const SERVER = { voter: true };
const PAGE = { voter: false };

/** Asks the leader of `count` equal nodes to let one in. Resolves to `proposed`, or to the message of the refusal. */
function leaderOf(count: number, kind: Partial<NodeInfo>): (id: number, kind: Partial<NodeInfo>) => Promise<string> {
  const nodeOf = (id: number, of: Partial<NodeInfo>): NodeInfo => ({
    ...request.node,
    id,
    state: 'active',
    incarnation: id.toString(16).padStart(16, '0'),
    ...of,
  });
  const nodes = new Map(Array.from({ length: count }, (_, at) => [at + 1, nodeOf(at + 1, kind)]));
  const server = new JoinServer({
    runtime: new VirtualWorld().createRuntime(),
    view: new MetadataView({ ...EMPTY_METADATA, topology: { ...EMPTY_METADATA.topology, nodes } }),
    notReady: () => undefined,
    acting: () => true,
    leader: () => undefined,
    propose: () => Promise.reject(new Error('proposed')),
    forward: () => Promise.reject(new Error('nothing is to be passed on')),
    proposeAnywhere: () => Promise.reject(new Error('no joiner has a SPIFFE id')),
    place: () => undefined,
  });
  return (id, of) =>
    server.join({ ...request, node: nodeOf(id, of) }, from('ws://10.0.0.9:50000'), signal).then(
      () => 'admitted',
      (error: Error) => error.message,
    );
}

test('at the server limit, new servers are refused, while pages and known servers are admitted', async () => {
  const join = leaderOf(SERVERS_MAX, SERVER);
  expect(await join(5000, SERVER)).toContain('the cluster has 64 servers');
  expect(await join(5000, PAGE)).toBe('proposed');
  expect(await join(7, SERVER)).toBe('proposed');
});

test('only one of two concurrent joiners gets the last place, which is freed if its proposal fails', async () => {
  const join = leaderOf(SERVERS_MAX - 1, SERVER);
  expect(await Promise.all([join(5000, SERVER), join(5001, SERVER)])).toEqual([
    'proposed',
    expect.stringContaining('the limit is 64'),
  ]);
  expect(await join(5001, SERVER)).toBe('proposed');
});

test('pages count as nodes, and nodes that have left do not count', async () => {
  expect(await leaderOf(NODES_MAX, PAGE)(5000, PAGE)).toContain('the cluster has 1024 nodes');
  expect(await leaderOf(NODES_MAX, { ...SERVER, state: 'decommissioned' })(5000, SERVER)).toBe('proposed');
});
