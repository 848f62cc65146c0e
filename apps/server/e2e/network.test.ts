import { connect as connectSocket } from 'node:net';
import { join } from 'node:path';
import { FlotillaError } from '@flotilla/errors';
import { Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { Prng } from '@flotilla/runtime/virtual';
import type { Connection, Handshake } from '@flotilla/transport';
import { webSocketTransport } from '@flotilla/transport-ws';
import { ClientCapability, decodeRefusal, encodeHello, encodeRefusal, WIRE_VERSIONS } from '@flotilla/wire/internal';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, type TestClient } from './harness/client.js';
import { loadEachTest } from './harness/counters.js';
import { run } from './harness/program.js';

/** Random bytes, which are the same in every run. */
const noise = (length: number) => Uint8Array.from(new Prng(length).bytes(length));

describe('bad input from the network, under load', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let connected: TestClient;
  let address: string;
  let pids: number[];

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: 2 });
    connected = await connect(servers.endpoints);
    address = servers.list[0]?.listen ?? '';
    pids = servers.list.map((server) => server.process.pid);
  });
  afterAll(async () => {
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });
  const load = loadEachTest(8, () => ({ client: connected.client, servers }));

  /** The cluster is as it was: same processes, all ready, and the load goes on. */
  const expectUnharmed = async (): Promise<void> => {
    await load.goesOn(50);
    for (const status of await servers.statuses()) {
      expect(status.lifecycle).toBe('ready');
      expect(status.groups.filter((group) => group.stopped !== null)).toEqual([]);
    }
    expect(servers.up.map((server) => server.process.pid)).toEqual(pids);
  };

  /** Sends bytes to the listener as they are, and resolves once it has closed the socket. */
  const sendRaw = async (bytes: Uint8Array): Promise<void> => {
    const { hostname, port } = new URL(address);
    await new Promise<void>((resolve) => {
      const socket = connectSocket(Number(port), hostname, () => socket.write(bytes));
      socket.on('error', () => undefined);
      socket.on('data', () => undefined);
      socket.on('close', () => resolve());
    });
  };

  /** Opens a WebSocket, sends messages once it is open, and resolves once the other side has closed it. */
  const sendMessages = async (messages: readonly Uint8Array<ArrayBuffer>[], protocol?: string): Promise<void> =>
    await new Promise((resolve) => {
      const socket = new WebSocket(address, protocol === undefined ? [] : [protocol]);
      socket.binaryType = 'arraybuffer';
      socket.addEventListener('open', () => messages.forEach((message) => socket.send(message)));
      socket.addEventListener('close', () => resolve());
      socket.addEventListener('error', () => undefined);
    });

  test('a socket that does not speak WebSocket is closed', async () => {
    await sendRaw(noise(4_096));
    await sendRaw(new TextEncoder().encode('GET / HTTP/1.1\r\nHost: x\r\n\r\n'));
    await sendRaw(new TextEncoder().encode(`GET / HTTP/1.1\r\nX: ${'x'.repeat(100_000)}\r\n\r\n`));
    await expectUnharmed();
  });

  test('a WebSocket that speaks another protocol is closed', async () => {
    await sendMessages([], 'other.1');
    await sendMessages([]);
    for (let round = 0; round < 20; round++) {
      await sendMessages([noise(1 + round * 97)], 'flotilla.1');
    }
    // A valid first message, followed by garbage.
    const greeting = new Uint8Array([1, ...new TextEncoder().encode('FLOT'), ...noise(200)]);
    await sendMessages([greeting], 'flotilla.1');
    await expectUnharmed();
  });

  test('a message far above the size limit closes the connection', async () => {
    await sendMessages([new Uint8Array(16 * 1_048_576)], 'flotilla.1');
    await expectUnharmed();
  });

  /** Sends the hello of a client, with or without a cluster id. */
  const dial = async (
    clusterId: string | undefined,
    versions = WIRE_VERSIONS,
  ): Promise<[Connection, AsyncDisposable]> => {
    const transport = webSocketTransport({ runtime: systemRuntime });
    const handshake: Handshake = {
      hello: () =>
        encodeHello({
          role: 'client',
          versions,
          clusterId,
          nodeId: 0,
          incarnation: undefined,
          clusterEpoch: 0,
          hostEpoch: 0,
          addresses: [],
          capabilities: [0, ClientCapability.backsUpDatabases],
        }),
      verify: () => undefined,
      refusal: encodeRefusal,
      refused: (bytes) => decodeRefusal(bytes),
    };
    try {
      return [await transport.dial(address, { handshake }), transport];
    } catch (error) {
      await transport.close();
      throw error;
    }
  };

  test('malformed frames and requests after the handshake fail only their own connection or request', async () => {
    for (let round = 0; round < 20; round++) {
      const [connection, transport] = await dial(undefined);
      await using _ = transport;
      const closed = new Promise<void>((resolve) => {
        connection.attach({
          frames: () => undefined,
          request: async () => await Promise.reject(new Error('nothing is served here')),
          stream: (stream) => stream.abort(new Error('nothing is taken here')),
          drained: () => undefined,
          closed: () => resolve(),
        });
      });
      if (round % 2 === 0) {
        connection.sendFrame(noise(1 + round * 31));
        connection.sendFrame(noise(2 + round * 31));
        await closed;
      } else {
        const answer = await connection.request(noise(3 + round * 31)).catch((error: unknown) => error);
        expect(answer).toSatisfy((value) => value instanceof FlotillaError || value instanceof Uint8Array);
      }
    }
    await expectUnharmed();
  });

  test('a hello for another cluster, or from a future version, is refused with the reason', async () => {
    await expect(dial('00112233445566778899aabbccddeeff')).rejects.toMatchObject({ code: 'WrongCluster' });
    await expect(dial(undefined, { min: 4_000, max: 4_001 })).rejects.toMatchObject({ code: 'IncompatibleVersion' });
    await expectUnharmed();
  });

  test('a node of another cluster is refused, and both clusters go on', async () => {
    await using other = await Fleet.start(join(folder.path, 'other'), { groups: 1 });
    const own = (await other.statuses())[0]?.clusterId;
    expect(own).not.toBe(connected.client.clusterId);
    const [stranger, ...friends] = other.list;
    // Alone it has no quorum, and looks for its peers at every seed address.
    for (const friend of friends) await friend.stop();
    await stranger?.stop();
    stranger?.start({ seeds: [...servers.endpoints, ...other.endpoints] });
    await until('the refusal is in a log of the cluster that it does not belong to', () =>
      servers.list.some((server) => server.process.stderr.includes(`speaks for cluster ${own}`)),
    );
    for (const friend of friends) friend.start();
    const statuses = await other.settled();
    expect(statuses.map((status) => status.clusterId)).toEqual([own, own, own]);
    const members = await connected.client.admin.members.list();
    expect(members.map((member) => member.id).toSorted()).toEqual([1, 2, 3]);
    await expectUnharmed();
  });

  test('oversize keys and values and empty keys fail with a definite error, and nothing is written', async () => {
    const { client } = connected;
    const put = async (key: string, bytes: number): Promise<unknown> =>
      await client.put(key, new Uint8Array(bytes)).then(
        () => 'written',
        (error: unknown) => error,
      );
    expect(await put('k'.repeat(4_096), 1)).toBe('written');
    expect(await put('k'.repeat(4_097), 1)).toMatchObject({ code: 'LimitExceeded', outcome: 'definite' });
    expect(await put('value', 1_048_576)).toBe('written');
    expect(await put('value-too-large', 1_048_577)).toMatchObject({ code: 'LimitExceeded', outcome: 'definite' });
    expect(await put('', 1)).toMatchObject({ code: 'InvalidArgument', outcome: 'definite' });
    expect(await client.get('value-too-large')).toBeUndefined();
    expect((await client.get('value'))?.value).toHaveLength(1_048_576);
    const ran = await run(['kv', 'put', 'k'.repeat(5_000), 'x', '--endpoints', address]);
    expect(ran).toMatchObject({ code: 2, stdout: '' });
    expect(ran.stderr).toMatch(/5000 key bytes where at most 4096 are allowed; nothing was written/);
    await expectUnharmed();
  });
});
