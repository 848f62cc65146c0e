// The rules of host.ts, hosted-room.ts, visit.ts and wall-socket.ts, with several hosts in one process.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { until } from '@flotilla/fleet';
import { LocalCluster } from 'flotilla/testing';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { Host, type HostOptions } from './host.ts';
import { EXPELLED, JOIN_FAILED, type LiveObject, MESSAGE_REFUSED, type Peer } from './live-object.ts';
import { WallSocket } from './wall-socket.ts';
import { openWall, wall } from './wall.ts';

const cluster = await LocalCluster.start({ nodes: 1, machines: { wall } });
afterAll(() => cluster.stop());
const { client } = cluster;
const walls = cluster.machine('wall');

/** A page names its room in the path. */
async function startHost(
  open: HostOptions['open'] = (room) => openWall(walls, room),
  options: Partial<HostOptions> = {},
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
  const host = new Host({ client, address, identify, open, ...options });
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
  ['has NUL', JSON.stringify({ kind: 'note', id: 'id', text: 'o\0ce' }), 1008],
  ['has half of an emoji', JSON.stringify({ kind: 'note', id: '\uD83D', text: 'text' }), 1008],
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

/** An object that records its calls, with a pause in each, and what it has saved. */
function recorder(methods: Partial<LiveObject> = {}): { object: LiveObject; calls: string[]; saved: string[] } {
  const [calls, saved] = [[] as string[], [] as string[]];
  const record = async (call: string, work: () => unknown): Promise<void> => {
    await setImmediate();
    await work();
    calls.push(call);
  };
  const object: LiveObject = {
    join: (peer) => record('join', () => methods.join?.(peer)),
    receive: (peer, message) => record(String(message), () => methods.receive?.(peer, message)),
    leave: () => record('leave', () => undefined),
    end: () => record('end', () => undefined),
    save: async () => void saved.splice(0, saved.length, ...calls),
  };
  return { object, calls, saved };
}

/** Sends the messages as soon as the socket is open. */
async function sendAtOnce(url: string, messages: readonly string[]): Promise<WebSocket> {
  const socket = new WebSocket(url);
  await once(socket, 'open');
  for (const message of messages) socket.send(message);
  return socket;
}

test('the calls for a visitor who has gone already run in order, and are saved before the room ends', async () => {
  const mayJoin = Promise.withResolvers<void>();
  const hasArrived = Promise.withResolvers<void>();
  const { object, saved } = recorder({ join: () => (hasArrived.resolve(), mayJoin.promise) });
  const socket = await sendAtOnce(`${(await startHost(async () => object)).address}/order`, ['one', 'two']);
  await hasArrived.promise;
  socket.close();
  await once(socket, 'close');
  mayJoin.resolve();
  await until('the lock is free', () => isFree('order'));
  expect(saved).toEqual(['join', 'one', 'two', 'leave', 'end']);
});

test.for([
  ['join throws', { join: throwMistake }, JOIN_FAILED, ['end']],
  ['receive throws', { receive: throwMistake }, MESSAGE_REFUSED, ['join', 'leave', 'end']],
  ['the object expels it', { receive: (peer: Peer) => peer.close() }, EXPELLED, ['join', 'one', 'leave', 'end']],
] as const)('no further message of a visitor is received after %s', async ([, methods, code, expected]) => {
  const { object, calls } = recorder(methods);
  const room = crypto.randomUUID();
  const socket = await sendAtOnce(`${(await startHost(async () => object)).address}/${room}`, ['one', 'two']);
  expect((await once(socket, 'close'))[0]).toBe(code);
  await until('the lock is free', () => isFree(room));
  expect(calls).toEqual(expected);
});

test('an expelled visitor gets the earlier messages, and as much of the reason as fits', async () => {
  const { object } = recorder({
    join: (peer) => (peer.send('before'), peer.close('é'.repeat(99)), peer.send('after')),
  });
  const page = await visit(`${(await startHost(async () => object)).address}/expelled`);
  expect((await page.closed).map(String)).toEqual([`${EXPELLED}`, 'é'.repeat(61)]);
  expect(page.heard).toEqual(['before']);
});

test('an object saves a change of its own, and a host that stops saves the rest', async () => {
  const { object, calls, saved } = recorder({ join: (peer) => peer.send('hello') });
  const opened = Promise.withResolvers<() => void>();
  const { address, host } = await startHost(async (_, requestSave) => (opened.resolve(requestSave), object));
  await visit(`${address}/timer`);
  await until('the visitor is saved', () => saved.includes('join'));
  calls.push('tick');
  (await opened.promise)();
  await until('the change is saved', () => saved.includes('tick'));
  await host.stop();
  expect(saved).toEqual(['join', 'tick', 'leave', 'end']);
});

test('a slow receive keeps its page informed, and the changes of a slow end are saved', async () => {
  let [state, saved] = ['open', ''];
  const { address } = await startHost(async () => ({
    join: (peer) => peer.send('hello'),
    receive: (peer) =>
      until('the page has a sign of life', () => page.heard.includes('')).then(() => peer.send('done')),
    leave: () => undefined,
    end: () => sleep(2_200).then(() => void (state = 'ended')),
    save: async () => void (saved = state),
  }));
  const page = await visit(`${address}/slow-calls`);
  page.socket.send('work');
  await until('the call has ended', () => page.heard.includes('done'));
  page.socket.close();
  await until('the lock is free', () => isFree('slow-calls'));
  expect(saved).toBe('ended');
});

test('an object learns that its host has given up the room', async () => {
  const { object, calls } = recorder();
  const { address } = await startHost(async () => ({ ...object, save: async () => throwMistake() }));
  await once(new WebSocket(`${address}/given-up`), 'close');
  await until('the lock is free', () => isFree('given-up'));
  expect(calls).toEqual(['join', 'leave', 'end']);
});

test('a user who has signed out loses the socket', async () => {
  const users = new Set(['ada', 'bob']);
  const identify: HostOptions['identify'] = ({ url = '' }) =>
    users.has(url.slice(1)) ? { room: 'signed-out', user: url.slice(1) } : undefined;
  const { address } = await startHost(undefined, { identify, identifyEveryMs: 10 });
  const [ada, bob] = [await visit(`${address}/ada`), await visit(`${address}/bob`)];
  users.delete('ada');
  await ada.closed;
  expect(bob.socket.readyState).toBe(WebSocket.OPEN);
});

/** A wall that leaves it to the database to refuse a note. */
async function carelessWall(room: string): Promise<LiveObject> {
  const object = await openWall(walls, room);
  let hasNul = false;
  return {
    ...object,
    receive(peer, data) {
      if (!String(data).includes('\\u0000')) return object.receive(peer, data);
      hasNul = true;
      peer.send('{ "kind": "pong" }');
    },
    async save() {
      if (hasNul) await walls.of(room).save((await walls.of(room).open()).counter, [{ id: '', user: '', text: '\0' }]);
      await object.save();
    },
  };
}

test.for([
  ['the object refuses', 'o\0ce', undefined],
  ['is too large for a socket', 'x'.repeat(5_000_000), undefined],
  ['only the database refuses', 'o\0ce', carelessWall],
] as const)('a page gives up a note that %s, and sends its other notes', async ([, text, open]) => {
  const peers: Peer[] = [];
  const { address } = await startHost(async (room) => {
    const object = await (open?.(room) ?? openWall(walls, room));
    return { ...object, join: (peer) => (peers.push(peer), object.join(peer)) };
  });
  const [room, refused, expelled] = [crypto.randomUUID(), [] as string[], Promise.withResolvers<string>()];
  const page = new WallSocket([`${address}/${room}`], () => undefined, {
    onRefused: (refusedText) => refused.push(refusedText),
    onExpelled: expelled.resolve,
  });
  for (const each of ['before', text, 'after']) page.post(each);
  await until('no note waits', () => page.unconfirmed.length === 0);
  expect([refused.length, refused[0] === text, peers.length]).toEqual([1, true, 2]);
  peers[1]?.close('Good night.');
  expect(await expelled.promise).toBe('Good night.');
  expect((await walls.of(room).open()).notes.map((stored) => stored.text)).toEqual(['before', 'after']);
});

test('of two visitors who always send together, only the sender of what cannot be stored is refused', async () => {
  let hasChanged = Promise.withResolvers<void>();
  let mayReturn = Promise.withResolvers<void>();
  const { address } = await startHost(async (room) => {
    const object = await carelessWall(room);
    return {
      ...object,
      async receive(peer, data) {
        await object.receive({ ...peer, send: () => undefined }, data);
        hasChanged.resolve();
        if (data === note('\0')) await mayReturn.promise;
      },
    };
  });
  const closeCodes = async (): Promise<unknown[]> => {
    [hasChanged, mayReturn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const [guilty, innocent] = [await visit(`${address}/together`), await visit(`${address}/together`)];
    guilty.socket.send(note('\0'));
    await hasChanged.promise;
    innocent.socket.send(note('fine'));
    // The pong shows that the host has the note.
    innocent.socket.ping();
    await Promise.race([once(innocent.socket, 'pong'), innocent.closed]);
    mayReturn.resolve();
    return [(await guilty.closed)[0], (await innocent.closed)[0]];
  };
  expect((await closeCodes())[1]).toBe(1006);
  expect(await closeCodes()).toEqual([MESSAGE_REFUSED, 1006]);
});

test('a visitor is not blamed for a change that the object has made by itself', async () => {
  const { address } = await startHost(async (room, requestSave) => {
    const object = await carelessWall(room);
    return { ...object, receive: (peer) => (requestSave(), object.receive(peer, note('\0'))) };
  });
  const page = await visit(`${address}/own-change`);
  page.socket.send(note('fine'));
  expect((await page.closed)[0]).toBe(1006);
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
