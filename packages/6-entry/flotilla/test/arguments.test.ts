import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { afterAll, expect, test } from 'vitest';
import {
  connect,
  defineMachine,
  MultiRaft,
  openNodeStorage,
  RaftNode,
  replicate,
  serve,
  type StateMachine,
  webSocketTransport,
} from '../src/index.js';
import { LocalCluster } from '../src/testing.js';

const folder = mkdtempSync(join(tmpdir(), 'flotilla-arguments-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const listen = `ws://127.0.0.1:${await freePort()}`;
const echo: StateMachine = {
  apply: (commands) => commands.map(({ data }) => data),
  snapshot: () => ({
    async *read() {
      yield Uint8Array.of(0);
    },
    release: () => undefined,
  }),
  restore: async () => undefined,
};
const member = { id: 1, members: { 1: listen }, folder, machine: echo };
/** A value that only a JavaScript caller can pass. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => Promise<unknown>]>([
  ['options must be an object, got null', () => connect(listen, wrong(null))],
  ['allowPlain must be true or false, got "false"', () => connect(listen, { allowPlain: wrong('false') })],
  ['tls.ca must be a string, got undefined', () => connect(listen, { tls: wrong({}) })],
  ['folder must be a path, got 5', () => serve({ folder: wrong(5), listen })],
  ['allowPlain must be true or false, got "no"', () => serve({ folder, listen, allowPlain: wrong('no') })],
  ['machine must be an object, got undefined', () => replicate({ ...member, machine: wrong(undefined) })],
  ['restore must be a function, got 1', () => replicate({ ...member, machine: { ...echo, restore: wrong(1) } })],
  ['members[1] must be a string, got 5', () => replicate({ ...member, members: { 1: wrong(5) } })],
  ['members must be a Map', async () => new MultiRaft(wrong({ id: 1, members: {} }))],
  ['got "node"', () => LocalCluster.start(wrong({ node: 1 }))],
])('a bad argument is refused: %s', async (message, call) => {
  await expect(call()).rejects.toMatchObject({ code: 'InvalidArgument', message: expect.stringContaining(message) });
});

const typed = defineMachine({ initial: () => ({}), commands: { touch: () => 1 } });
const OF_MEMBERS = ['tls', 'tlsCa', 'tlsCert', 'tlsKey', 'spiffeMembers'];
const OF_SERVERS = [...OF_MEMBERS, 'allowedHosts', 'visitorQuotaBytes'];

test.each<[string, readonly string[], (option: object) => Promise<unknown>]>([
  ['serve', OF_SERVERS, (option) => serve({ folder, listen, ...option })],
  ['a typed member', OF_SERVERS, (option) => replicate({ ...member, machine: typed, ...option })],
  ['a member of one group', OF_MEMBERS, (option) => replicate({ ...member, ...option })],
  [
    'a member of many groups',
    OF_MEMBERS,
    (option) => replicate({ folder, listen, machine: () => ({ ...echo }), ...option }),
  ],
  ['connect', ['tls', 'spiffeServers'], (option) => connect(listen, option)],
  ['webSocketTransport', ['tls', 'authority', 'challenging'], async (option) => webSocketTransport(option)],
])('%s refuses the options that open something if a variable is not set', async (_, names, call) => {
  for (const key of names) {
    for (const value of [undefined, ''])
      await expect(call({ [key]: value })).rejects.toMatchObject({ code: 'InvalidConfig', details: { key } });
  }
});

test('a node made without any runtime option refuses bad proposals and keeps working', async () => {
  await using node = new RaftNode({
    id: 1,
    members: new Map([[1, `ws://127.0.0.1:${await freePort()}`]]),
    storage: await openNodeStorage({ folder }),
    transports: [webSocketTransport()],
    stateMachine: echo,
  });
  await node.start();
  await node.whenLeader();
  await expect(node.propose(wrong('text'))).rejects.toThrow('command must be a Uint8Array, got "text"');
  await expect(node.submit(wrong(Uint16Array.of(256)))).rejects.toThrow('got a Uint16Array');
  await expect(node.read({ signal: wrong(1) })).rejects.toThrow('signal must be an AbortSignal');
  expect([...(await node.propose(Uint8Array.of(7))).result]).toEqual([7]);
});
