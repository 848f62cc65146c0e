import { once } from 'node:events';
import { constants, openSync, write, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { cpuSeconds } from '../processes/cpu-seconds.js';

/** Size of a request and of an answer. */
export const MESSAGE: Uint8Array = new Uint8Array(256).fill(7);
const SECTOR = new Uint8Array(512).fill(7);
const SECTORS = 8_192;

/** Calls `received` once per message. */
export function onMessages(socket: Socket, received: () => void): Socket {
  let bytes = 0;
  // The processes are killed at the end.
  socket.on('error', () => undefined);
  return socket.setNoDelay().on('data', ({ length }) => {
    for (bytes += length; bytes >= MESSAGE.length; bytes -= MESSAGE.length) received();
  });
}

/**
 * Only the I/O of a replicated write, for one client: pass the request on over TCP, write it durably, and answer when a
 * majority has it. There is no Raft, framing, checksum or store.
 */
export class RelayNode {
  #file = -1;
  #sectors = 0;

  /** Resolves to the port. @param followers Their ports; none for a follower. */
  async start(path: string, isBlocking: boolean, followers: readonly number[]): Promise<number> {
    this.#file = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC);
    // Small writes: after large ones, the kernel keeps large pages, which are slower to write back.
    for (let at = 0; at < SECTORS; at += 64) writeSync(this.#file, new Uint8Array(64 * SECTOR.length));
    const server = createServer((socket) => this.#serve(socket, isBlocking, followers)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  cpuSeconds(): number {
    return cpuSeconds();
  }

  #serve(client: Socket, isBlocking: boolean, followers: readonly number[]): void {
    const counts = [0, ...followers.map(() => 0)];
    let answered = 0;
    const stored = (node: number): void => {
      counts[node] = (counts[node] ?? 0) + 1;
      if (2 * counts.filter((count) => count > answered).length <= counts.length) return;
      answered++;
      client.write(MESSAGE);
    };
    const peers = followers.map((port, at) => onMessages(connect(port, '127.0.0.1'), () => stored(at + 1)));
    onMessages(client, () => {
      for (const peer of peers) peer.write(MESSAGE);
      this.#write(isBlocking, () => stored(0));
    });
  }

  #write(isBlocking: boolean, done: () => void): void {
    const position = SECTOR.length * (this.#sectors++ % SECTORS);
    if (isBlocking) {
      writeSync(this.#file, SECTOR, 0, SECTOR.length, position);
      return done();
    }
    write(this.#file, SECTOR, 0, SECTOR.length, position, (error) => {
      if (error !== null) throw error;
      done();
    });
  }
}
