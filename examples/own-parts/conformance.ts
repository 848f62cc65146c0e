// Checks the parts: `node conformance.ts`, or `deno test --allow-all conformance.ts`.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import type { DatabaseSync } from 'node:sqlite';
import { describe, test } from 'node:test';
import {
  catalogConformance,
  type ConformanceRunner,
  logEngineConformance,
  type RawPeer,
  transportConformance,
} from 'flotilla/conformance';
import { sqliteCatalog } from './sqlite-catalog.ts';
import { openDatabase } from './sqlite-database.ts';
import { sqliteLog } from './sqlite-log.ts';
import { TcpSocket } from './tcp-socket.ts';
import { tcpTransport } from './tcp-transport.ts';

const runner: ConformanceRunner = {
  describe: (name, body) => void describe(name, body),
  test: (name, body) => void test(name, body),
};

logEngineConformance(runner, { create: () => inNewDatabase(sqliteLog), supports: { lock: false } });
catalogConformance(runner, { create: () => inNewDatabase(sqliteCatalog) });

transportConformance(runner, {
  supports: { ports: true },
  async create(limits) {
    const [silent, gone] = [await silentServer(), await silentServer()];
    await gone.close();
    return {
      dialler: tcpTransport({ limits }),
      listener: tcpTransport({ limits }),
      address: 'tcp://127.0.0.1:0',
      unreachable: gone.address,
      silent: silent.address,
      connectRaw,
      dispose: silent.close,
    };
  },
});

async function inNewDatabase<Part>(partOf: (db: DatabaseSync) => Part) {
  const folder = await mkdtemp(`${tmpdir()}/own-parts-`);
  let db = openDatabase(`${folder}/test.sqlite`);
  return {
    open: () => Promise.resolve(partOf(db)),
    // The part is not told. Like a crash, this loses what it has buffered, and rolls back what it has not committed.
    abandon() {
      db.close();
      db = openDatabase(`${folder}/test.sqlite`);
    },
    async dispose() {
      db.close();
      await rm(folder, { recursive: true });
    },
  };
}

/** Accepts connections, and never answers. */
async function silentServer() {
  const server = createServer((socket) => socket.on('error', () => socket.destroy()).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: async () => {
      await once(server.close(), 'close');
    },
  };
}

/** Connects without a handshake, so that the suite can send invalid messages. */
async function connectRaw(address: string): Promise<RawPeer> {
  const socket = connect(Number(new URL(address).port), '127.0.0.1');
  await once(socket, 'connect');
  const messages = new TcpSocket(socket, address);
  return {
    send: (message) => messages.send(message),
    closed: new Promise((resolve) => socket.on('close', () => resolve())),
    close: () => messages.end(),
  };
}
