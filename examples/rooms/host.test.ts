// The rules of host.ts and hosted-room.ts, with several hosts in one process.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { until } from '@flotilla/fleet';
import { LocalCluster } from 'flotilla/testing';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { Host, type HostOptions } from './host.ts';
import type { LiveObject, Peer } from './hosted-room.ts';
import { openWall, wall } from './wall.ts';

const cluster = await LocalCluster.start({ nodes: 1, machines: { wall } });
afterAll(() => cluster.stop());
const { client } = cluster;
const walls = cluster.machine('wall');

/** A page names its room in the path. */
async function startHost(
  open: HostOptions['open'] = (room) => openWall(walls, room),
): Promise<{ host: Host; address: string; port: number }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const address = `ws://127.0.0.1:${port}`;
  const identify: HostOptions['identify'] = async ({ url = '/' }) => {
    if (url === '/expired') throw new Error('the login has expired');
    if (url === '/null' || url === '/false') return JSON.parse(url.slice(1));
    return url === '/' ? undefined : { room: url.slice(1), user: 'ada' };
  };
  const host = new Host({ client, address, identify, open });
  server.on('upgrade', (request, stream, head) => void host.upgrade(request, stream, head));
  onTestFinished(() => host.stop().then(() => void server.close()));
  return { host, address, port };
}

/** Resolves when the first message has arrived. */
async function visit(url: string): Promise<{ socket: WebSocket; heard: string[]; closed: Promise<unknown[]> }> {
  const [socket, heard] = [new WebSocket(url), [] as string[]];
  socket.on('message', (data: Buffer) => heard.push(data.toString()));
  const closed = once(socket, 'close');
  await once(socket, 'message');
  return { socket, heard, closed };
}

const note = (text: string): string => JSON.stringify({ kind: 'note', id: text, text });
const isFree = async (room: string): Promise<boolean> => (await client.contenders(`host/${room}`)).length === 0;

/** A wall whose saves never end once it has received a message. */
async function stuckWall(room: string): Promise<LiveObject> {
  const object = await openWall(walls, room);
  let isStuck = false;
  return {
    ...object,
    receive: (peer, message) => ((isStuck = true), object.receive(peer, message)),
    save: () => (isStuck ? new Promise(() => undefined) : object.save()),
  };
}

test('a host that a newer host has fenced stores nothing, sends nothing, and releases the lock', async () => {
  const page = await visit(`${(await startHost()).address}/fenced`);
  await walls.of('fenced').open();
  page.socket.send(note('stale'));
  await page.closed;
  expect(page.heard).toHaveLength(1);
  expect((await walls.of('fenced').open()).notes).toEqual([]);
  await until('the lock is free', () => isFree('fenced'));
});

test('no message leaves while a save is in flight, and a sender with too many unsaved messages is dropped', async () => {
  const page = await visit(`${(await startHost(stuckWall)).address}/stuck`);
  for (let count = 0; count < 300; count++) page.socket.send(note(`${count}`));
  await page.closed;
  expect(page.heard).toHaveLength(1);
});

test('a page that does not read is dropped, and the room goes on', async () => {
  const peers = new Set<Peer>();
  const { address } = await startHost(async () => ({
    join: (peer) => (peers.add(peer), peer.send('hello')),
    receive: () => peers.forEach((peer) => peer.send(new Uint8Array(512 * 1024))),
    leave: (peer) => void peers.delete(peer),
    save: async () => undefined,
  }));
  const [slow, quick] = [await visit(`${address}/slow`), await visit(`${address}/slow`)];
  slow.socket.pause();
  for (let count = 0; count < 100 && peers.size === 2; count++) {
    quick.socket.send('more');
    await once(quick.socket, 'message');
  }
  expect([peers.size, quick.socket.readyState]).toEqual([1, WebSocket.OPEN]);
  slow.socket.terminate();
});

test.for([
  ['is not JSON', 'text', 1008],
  ['has too long a note', JSON.stringify({ kind: 'note', id: 'id', text: 'x'.repeat(201) }), 1008],
  ['exceeds 64 KiB', 'x'.repeat(65 * 1024), 1009],
] as const)('a message that %s closes only its own socket', async ([, message, code]) => {
  const url = `${(await startHost()).address}/${crypto.randomUUID()}`;
  const [sender, other] = [await visit(url), await visit(url)];
  sender.socket.send(message);
  expect((await sender.closed)[0]).toBe(code);
  other.socket.send(note('fine'));
  await until('the note is on the wall', () => other.heard.length === 2);
});

test('a login check that throws, or returns null or false, refuses only its socket', async () => {
  const { address } = await startHost();
  for (const path of ['expired', 'null', 'false'])
    await expect(once(new WebSocket(`${address}/${path}`), 'open')).rejects.toThrow('403');
  expect((await visit(`${address}/later`)).heard).toHaveLength(1);
});

function throwMistake(): never {
  throw new Error('a mistake');
}

test.for([
  ['throws', throwMistake],
  ['rejects', async () => throwMistake()],
] as const)('an object whose leave %s ends only its room', async ([room, leave]) => {
  const { address } = await startHost(async () => ({ ...(await openWall(walls, room)), leave }));
  const [leaving, other] = [await visit(`${address}/${room}`), await visit(`${address}/${room}`)];
  leaving.socket.close();
  await other.closed;
  await until('the lock is free', () => isFree(room));
});

test.for(['join', 'receive'] as const)('an object whose %s rejects closes the socket', async (method) => {
  const { address } = await startHost(async (room) => ({
    ...(await openWall(walls, room)),
    [method]: async () => throwMistake(),
  }));
  const socket = new WebSocket(`${address}/${method}`).on('message', () => socket.send(note('refused')));
  await once(socket, 'close');
  await until('the lock is free', () => isFree(method));
});

test('a member relays to the host, and takes over when the host stops', async () => {
  const [first, second] = [await startHost(), await startHost()];
  const [direct, relayed] = [await visit(`${first.address}/relay`), await visit(`${second.address}/relay`)];
  relayed.socket.send(note('relayed'));
  await until('the note has arrived', () => direct.heard.length === 2);
  await first.host.stop();
  expect(await isFree('relay')).toBe(true);
  await relayed.closed;
  expect((await visit(`${second.address}/relay`)).heard[0]).toContain('relayed');
});

test('a relay passes on the code with which the host closes a socket', async () => {
  await visit(`${(await startHost()).address}/code`);
  const relayed = await visit(`${(await startHost()).address}/code`);
  relayed.socket.send('not JSON');
  expect((await relayed.closed)[0]).toBe(1008);
});

test('a relay is closed if its host answers no pings', async () => {
  const frozen = new WebSocketServer({ host: '127.0.0.1', port: 0, autoPong: false });
  onTestFinished(() => frozen.close());
  await once(
    frozen.on('connection', (socket) => socket.send('hello')),
    'listening',
  );
  const address = `ws://127.0.0.1:${(frozen.address() as AddressInfo).port}`;
  await using _lock = await client.lock('host/frozen', { value: JSON.stringify({ address, secret: 'secret' }) });
  const page = await visit(`${(await startHost()).address}/frozen`);
  await page.closed;
});

test('a page without a login, and a relay without the secret, are refused', async () => {
  const { address } = await startHost();
  const visitor = encodeURIComponent(JSON.stringify({ room: 'secret', user: 'bob' }));
  for (const headers of [{}, { 'relay-secret': crypto.randomUUID(), 'relay-visitor': visitor }])
    await expect(once(new WebSocket(address, { headers }), 'open')).rejects.toThrow('403');
});

test('neither a failed upgrade nor a failed open leaves a lock behind', async () => {
  const { address, port } = await startHost(throwMistake);
  const stream = connect(port, '127.0.0.1');
  stream.write('GET /failed HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
  expect(String(await once(stream, 'data'))).toContain('400');
  expect(await isFree('failed')).toBe(true);
  await once(new WebSocket(`${address}/failed`), 'close');
  expect(await isFree('failed')).toBe(true);
});
