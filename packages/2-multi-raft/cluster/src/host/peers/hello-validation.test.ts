import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { NodeInfo } from '@flotilla/routing';
import type { RemoteIdentity } from '@flotilla/transport';
import { type Hello, nextIncarnation } from '@flotilla/wire/internal';
import { describe, expect, test } from 'vitest';
import {
  excludedByRecovery,
  type LocalIdentity,
  validateCertificate,
  validateClient,
  validateMember,
  validateRequestedId,
} from './hello-validation.js';

const local: LocalIdentity = {
  clusterId: 'c1'.repeat(16),
  nodeId: 1,
  incarnation: '1'.repeat(16),
  clusterEpoch: 4,
  hostEpoch: 2,
  addresses: [],
  levelMax: 2,
  clusterLevel: 1,
};
const hello: Hello = {
  role: 'peer',
  versions: { min: 1, max: 1 },
  clusterId: local.clusterId,
  nodeId: 2,
  incarnation: '2'.repeat(16),
  clusterEpoch: 4,
  hostEpoch: 1,
  addresses: [],
  capabilities: [],
};
const remote: RemoteIdentity = { address: 'ws://127.0.0.1:7002', tls: undefined, loopback: true };
const node = (id: number, more: Partial<NodeInfo> = {}): NodeInfo => ({
  id,
  name: undefined,
  addresses: [],
  state: 'active',
  incarnation: String(id).repeat(16),
  voter: true,
  versions: { min: 1, max: 1 },
  spkiPins: [],
  ...more,
});
const directory = (id: number): NodeInfo | undefined =>
  ({ 2: node(2), 3: node(3, { state: 'decommissioned' }), 4: node(4, { spkiPins: ['ab'.repeat(32)] }) })[id];

function verdict(
  changes: Partial<Hello>,
  from: Partial<RemoteIdentity> = {},
  own: Partial<LocalIdentity> = {},
  expected?: number,
): string {
  try {
    validateMember({ ...hello, ...changes }, { ...remote, ...from }, { ...local, ...own }, directory, expected);
    return 'accepted';
  } catch (error) {
    return isFlotillaError(error) ? error.code : String(error);
  }
}

describe('the hello of a member', () => {
  test('a node that does not understand the level of the cluster is refused', () => {
    expect(verdict({}, {}, { clusterLevel: 2 })).toBe('IncompatibleVersion');
    expect(verdict({ capabilities: [1] }, {}, { clusterLevel: 2 })).toBe('accepted');
    expect(verdict({ capabilities: [3] }, {}, { clusterLevel: 2 })).toBe('accepted');
  });

  test('pinned keys are checked, unless a browser verified the host and hides the key', () => {
    const four = { nodeId: 4, incarnation: '4'.repeat(16) };
    const shown = (byte: number): Partial<RemoteIdentity> => ({
      tls: { spkiSha256: new Uint8Array(32).fill(byte), names: [] },
    });
    expect(verdict(four, shown(0xab))).toBe('accepted');
    expect(verdict(four, shown(0xac))).toBe('Unauthorized');
    expect(verdict(four)).toBe('Unauthorized');
    expect(verdict(four, { tlsUnseen: true })).toBe('accepted');
  });

  test.each<[string, Partial<Hello>, string]>([
    ['a member with its recorded incarnation', {}, 'accepted'],
    ['another cluster', { clusterId: 'c2'.repeat(16) }, 'WrongCluster'],
    ['a node without a cluster', { clusterId: undefined }, 'NotReady'],
    ['a node that is not known here yet', { nodeId: 9 }, 'NotReady'],
    ['a known id with another incarnation', { incarnation: '7'.repeat(16) }, 'UnknownIncarnation'],
    ['a known id without an incarnation', { incarnation: undefined }, 'UnknownIncarnation'],
    ['a removed node', { nodeId: 3, incarnation: '3'.repeat(16) }, 'UnknownIncarnation'],
    ["another node with this node's id", { nodeId: 1 }, 'NodeIdCollision'],
    ['this node itself', { nodeId: 1, incarnation: '1'.repeat(16) }, 'UnexpectedResponse'],
  ])('%s', (_, changes, expected) => {
    expect(verdict(changes)).toBe(expected);
  });

  test('a node without a cluster refuses all members', () => {
    expect(verdict({}, {}, { clusterId: undefined })).toBe('NotReady');
  });

  test('a dial is refused if another node answers', () => {
    expect(verdict({}, {}, {}, 2)).toBe('accepted');
    expect(verdict({}, {}, {}, 5)).toBe('UnexpectedResponse');
  });

  test('a node with a pinned key must present it', () => {
    const four = { nodeId: 4, incarnation: '4'.repeat(16) };
    const tls = (byte: number) => ({ tls: { spkiSha256: new Uint8Array(32).fill(byte), names: [] } });
    expect(verdict(four)).toBe('Unauthorized');
    expect(verdict(four, tls(0xab))).toBe('accepted');
    expect(verdict(four, tls(0xac))).toBe('Unauthorized');
  });
});

describe('the certificate of a peer', () => {
  const showing = (...names: string[]): RemoteIdentity => ({
    ...remote,
    tls: { spkiSha256: new Uint8Array(32), names },
  });
  const outcomeOf = (validate: () => void): string => {
    try {
      validate();
      return 'accepted';
    } catch (error) {
      return isFlotillaError(error) ? `${error.code}: ${error.message}` : String(error);
    }
  };

  test.each<[string, readonly string[], Partial<Hello>, RegExp]>([
    ['a node whose certificate names no id', ['node.flotilla'], {}, /^accepted$/],
    ['a node whose certificate names it', ['node.flotilla', 'node-2.node.flotilla'], {}, /^accepted$/],
    ['a node whose certificate has no Flotilla names', ['db-1.example'], {}, /^Unauthorized/],
    [
      'a joiner whose certificate has no Flotilla names',
      ['db-1.example'],
      { clusterId: undefined, nodeId: 0 },
      /^Unauth/,
    ],
    [
      'a node whose certificate names another node',
      ['node-3.node.flotilla'],
      {},
      /^Unauthorized: .* node 2, .* node 3\b/,
    ],
    ['a node with a certificate of a client', ['ann', 'client.flotilla'], {}, /^Unauthorized: .*not a node's.*client/],
    ['a joiner with a certificate of a client', ['client.flotilla'], { clusterId: undefined, nodeId: 0 }, /^Unauth/],
    ['a joiner with the certificate of a node', ['node-3.node.flotilla'], { nodeId: 0 }, /^accepted$/],
    ['a client with a certificate of a client', ['client.flotilla'], { role: 'client' }, /^accepted$/],
    ['a client with a certificate of a node', ['node-3.node.flotilla'], { role: 'client' }, /^accepted$/],
  ])('%s', (_, names, changes, expected) => {
    expect(outcomeOf(() => validateCertificate({ ...hello, ...changes }, showing(...names)))).toMatch(expected);
  });

  test('is not checked without TLS', () => {
    expect(outcomeOf(() => validateCertificate(hello, remote))).toBe('accepted');
    expect(outcomeOf(() => validateRequestedId(5, remote))).toBe('accepted');
  });

  test('limits a joining node to the id that it names', () => {
    const three = showing('node.flotilla', 'node-3.node.flotilla');
    expect(outcomeOf(() => validateRequestedId(3, three))).toBe('accepted');
    expect(outcomeOf(() => validateRequestedId(4, three))).toMatch(/^Unauthorized: .* node 4, .* node 3\b/);
    expect(outcomeOf(() => validateRequestedId(0, three))).toMatch(/^Unauthorized: .* any id, .* node 3\b/);
    expect(outcomeOf(() => validateRequestedId(0, showing('node.flotilla')))).toBe('accepted');
  });
});

describe('the hello of a client', () => {
  test('may omit the cluster id, but must not name another cluster', () => {
    const client: Hello = { ...hello, role: 'client', nodeId: 0, incarnation: undefined };
    expect(() => validateClient({ ...client, clusterId: undefined }, remote, local)).not.toThrow();
    expect(() => validateClient(client, remote, local)).not.toThrow();
    expect(() => validateClient({ ...client, clusterId: 'ff'.repeat(16) }, remote, local)).toThrow(/WrongCluster/);
  });

  test('may name the cluster id from before a recovery', () => {
    const client: Hello = { ...hello, role: 'client', nodeId: 0, incarnation: undefined };
    const recovered = { ...local, clusterId: nextIncarnation(local.clusterId!, (length) => new Uint8Array(length)) };
    expect(() => validateClient(client, remote, recovered)).not.toThrow();
    expect(() => validateClient({ ...client, clusterId: recovered.clusterId }, remote, local)).toThrow(/WrongCluster/);
  });

  test('is refused by a restored node that does not serve yet, with the reason', () => {
    const waiting = { ...local, clusterId: undefined, unavailable: 'found another cluster' };
    expect(() => validateClient({ ...hello, role: 'client' }, remote, waiting)).toThrow(/NotReady.*another cluster/);
  });
});

describe('a cluster that was recovered without some of its members', () => {
  const former = local.clusterId!;
  const present = nextIncarnation(former, (length) => new Uint8Array(length));

  test.each([
    ['refuses its former members', { clusterId: former }, { clusterId: present }, 'the node at ws://127.0.0.1:7002'],
    ['is recognised by its former members', { clusterId: present }, { clusterId: former }, 'this node'],
  ])('%s, and the error says what to do', (_, theirs, ours, who) => {
    expect(() => validateMember({ ...hello, ...theirs }, remote, { ...local, ...ours }, directory)).toThrow(
      `${who} belongs to cluster ${former}, which was recovered without it and is now ${present}`,
    );
  });

  test('only a member of the former cluster is told to stop', () => {
    const refusal = (ours: string, theirs: string): FlotillaError<'WrongCluster'> =>
      new FlotillaError('WrongCluster', { message: 'x', details: { ours, theirs } });
    for (const error of [refusal(former, present), refusal(present, former)]) {
      expect(excludedByRecovery(error, former)?.message).toContain(`this node belongs to cluster ${former}`);
      expect(excludedByRecovery(error, present)).toBeUndefined();
      expect(excludedByRecovery(error, undefined)).toBeUndefined();
    }
    expect(excludedByRecovery(refusal(former, 'ff'.repeat(16)), former)).toBeUndefined();
  });
});
