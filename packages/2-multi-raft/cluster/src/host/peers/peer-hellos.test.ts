import type { NodeInfo } from '@flotilla/routing';
import type { RemoteIdentity } from '@flotilla/transport';
import { ClientCapability, decodeHello, encodeHello, type Hello, HELLO_BYTES_MAX } from '@flotilla/wire/internal';
import { describe, expect, test } from 'vitest';
import { PeerHellos, type PeerHellosOptions } from './peer-hellos.js';

const identity = {
  clusterId: 'c1'.repeat(16),
  nodeId: 1,
  incarnation: '1'.repeat(16),
  clusterEpoch: 4,
  hostEpoch: 2,
  addresses: ['ws://127.0.0.1:7101'],
  levelMax: 2,
  clusterLevel: 1,
};
const options: Partial<PeerHellosOptions> = {
  identity: () => identity,
  directory: () => undefined,
  fetchTopology: () => Promise.resolve(),
  closed: () => undefined,
};
const handshake = new PeerHellos(options as PeerHellosOptions).accepting();
const local: RemoteIdentity = { address: 'ws://127.0.0.1:50000', tls: undefined, loopback: true };
const anonymous: RemoteIdentity = { ...local, anonymous: true, loopback: false };

describe('an anonymous dialler', () => {
  const own = decodeHello(handshake.hello(local));

  test.each<[string, Partial<Hello>]>([
    ['a member', { nodeId: 2 }],
    ['a joiner', { nodeId: 0, clusterId: undefined }],
  ])('can be a client, but not %s', (_, changes) => {
    const hello = { ...own, ...changes };
    expect(() => handshake.verify(encodeHello(hello), local)).not.toThrow();
    expect(() => handshake.verify(encodeHello(hello), anonymous)).toThrow(/Unauthorized.*no certificate/);
    expect(() => handshake.verify(encodeHello({ ...hello, role: 'client' }), anonymous)).not.toThrow();
  });

  test('learns neither addresses nor the incarnation', () => {
    expect(own.addresses).toEqual(identity.addresses);
    expect(decodeHello(handshake.hello(anonymous))).toMatchObject({ nodeId: 1, addresses: [], incarnation: undefined });
  });
});

test('a client whose certificate names no role needs a token, and learns no more than an anonymous one', () => {
  const client: Hello = { ...decodeHello(handshake.hello(local)), role: 'client', nodeId: 0 };
  const billing = { ...local, tls: { spkiSha256: new Uint8Array(32), names: ['billing.example'] } };
  expect(() => handshake.verify(encodeHello(client), billing)).toThrow('Unauthorized');
  const withToken = encodeHello({ ...client, capabilities: [1, ClientCapability.hasToken] });
  expect(() => handshake.verify(withToken, billing)).not.toThrow();
  expect(handshake.hello(billing)).toEqual(handshake.hello(anonymous));
});

describe('after the removal of node 2', () => {
  const removed = { state: 'decommissioned' } as NodeInfo;
  const directory = (id: number): NodeInfo | undefined => (id === 2 ? removed : undefined);
  const isRevoked = (pin: string): boolean => pin === '01';
  const accepting = new PeerHellos({ ...options, directory, isRevoked } as PeerHellosOptions).accepting();
  const joiner = { nodeId: 0, clusterId: undefined };

  test.each<[string, Partial<Hello>, number, string[], string | undefined]>([
    ['a client that is bound to it', { ...joiner, role: 'client' }, 0, ['node-2.node.flotilla'], 'Unauthorized'],
    ['a joiner that is bound to it', joiner, 0, ['node-2.node.flotilla'], 'Unauthorized'],
    ['a joiner that is also bound to another', joiner, 0, ['node-2.node.flotilla', 'node-3.node.flotilla'], undefined],
    ['the node itself, with a bound certificate', { nodeId: 2 }, 0, ['node-2.node.flotilla'], 'UnknownIncarnation'],
    ['the node itself, with a revoked key', { nodeId: 2 }, 1, ['node.flotilla'], 'UnknownIncarnation'],
    ['node 2 of another cluster', { nodeId: 2, clusterId: 'c2'.repeat(16) }, 1, ['node.flotilla'], 'Unauthorized'],
  ])('%s', (_, changes, key, names, code) => {
    const hello = encodeHello({ ...decodeHello(accepting.hello(local)), ...changes });
    const verify = (): void => accepting.verify(hello, { ...local, tls: { spkiSha256: Uint8Array.of(key), names } });
    if (code === undefined) expect(verify).not.toThrow();
    else expect(verify).toThrow(expect.objectContaining({ code }));
  });
});

test('a hello carries a greeting only for a client that asks, and only if it fits', () => {
  const own = handshake.hello(local);
  const greetedWith = (bytes: number, capability: number): number | undefined => {
    const greeting = (): Uint8Array => new Uint8Array(bytes);
    const theirs = encodeHello({ ...decodeHello(own), role: 'client', capabilities: [1, capability] });
    const accepting = new PeerHellos({ ...options, greeting } as PeerHellosOptions).accepting();
    return decodeHello(accepting.hello(local, theirs)).greeting?.length;
  };
  const room = HELLO_BYTES_MAX - own.length - 3;
  expect(greetedWith(room, ClientCapability.asksForGreeting)).toBe(room);
  expect(greetedWith(room + 1, ClientCapability.asksForGreeting)).toBeUndefined();
  expect(greetedWith(1, ClientCapability.asksForRelay)).toBeUndefined();
});
