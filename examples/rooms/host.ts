// Hosts one live object for each room, in one of the members, with all the sockets of that room.
// A lock picks the member, and the other members relay their sockets to it.
import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FlotillaClient, Lock } from 'flotilla';
import { WebSocket, WebSocketServer } from 'ws';
import { HostedRoom } from './hosted-room.ts';
import type { LiveObject } from './live-object.ts';
import { sendOrDrop } from './visit.ts';

const LOCK_TTL_MS = 5_000;
const PING_EVERY_MS = 5_000;
/** Pages have connected again by then, and have resent their messages. */
const CAREFUL_MS = 30_000;
const MESSAGE_BYTES_MAX = 64 * 1024;
/** These codes say that the other side has sent no code, and must not be sent (RFC 6455, section 7.4.1). */
const CODES_WITHOUT_FRAME = new Set([1005, 1006]);

export type Visitor = { room: string; user: string };

/** A login check in JavaScript may also refuse a page with null or false. */
export function isVisitor(visitor: Partial<Visitor> | null | undefined): visitor is Visitor {
  return typeof visitor?.room === 'string' && typeof visitor.user === 'string';
}

export interface HostOptions {
  readonly client: FlotillaClient;
  /** The URL at which the other members reach `upgrade` of this member. */
  readonly address: string;
  /** Checks the login and the rights of a page. The page is refused if this returns no visitor, or throws. */
  identify(request: IncomingMessage): Visitor | undefined | Promise<Visitor | undefined>;
  /** Repeats `identify` for each open socket, so that a user who has signed out loses it. The default is never. */
  readonly identifyEveryMs?: number;
  /**
   * Raises the room's counter, which fences all earlier hosts, and loads the object. The object calls `requestSave`
   * after a change outside `join`, `receive` and `leave`, such as in a timer.
   */
  open(room: string, requestSave: () => void): Promise<LiveObject>;
}

export class Host {
  readonly #options: HostOptions;
  readonly #server = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_BYTES_MAX });
  /** A room resolves to undefined if another member has its lock. */
  readonly #rooms = new Map<string, Promise<HostedRoom | undefined>>();
  readonly #carefulRooms = new Set<string>();
  /** Relays prove themselves with it. They read it from the lock, for which no page has a grant. */
  readonly #secret = crypto.randomUUID();

  constructor(options: HostOptions) {
    this.#options = options;
  }

  /** Handles the event `upgrade` of an HTTP server. Never rejects. */
  async upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): Promise<void> {
    stream.on('error', () => stream.destroy());
    const isRelayed = 'relay-secret' in request.headers;
    const visitor = await this.#visitorOf(request, isRelayed);
    if (visitor === undefined) {
      stream.end('HTTP/1.1 403 Forbidden\r\n\r\n', () => stream.destroy());
      return;
    }
    // The lock is taken only after the handshake, so a failed upgrade leaves no lock behind.
    this.#server.handleUpgrade(request, stream, head, (socket) => {
      // After an error, `ws` closes the socket by itself, with a code that tells the page why.
      socket.on('error', () => undefined).pause();
      if (!isRelayed) this.#dropWhenSignedOut(socket, request, visitor);
      this.#place(socket, visitor, isRelayed).then(
        () => dropWhenSilent(socket).resume(),
        (error: Error) => {
          console.error(`A socket of ${visitor.room} has no host: ${error.message}`);
          socket.terminate();
        },
      );
    });
  }

  /** Closes all sockets, saves all rooms and releases all locks, so that other members take over at once. */
  async stop(): Promise<void> {
    this.#server.close();
    for (const socket of this.#server.clients) socket.terminate();
    await Promise.allSettled([...this.#rooms.values()].map(async (room) => (await room)?.end()));
  }

  async #visitorOf(request: IncomingMessage, isRelayed: boolean): Promise<Visitor | undefined> {
    try {
      const visitor = isRelayed ? this.#relayedVisitor(request) : await this.#options.identify(request);
      return isVisitor(visitor) ? visitor : undefined;
    } catch (error) {
      console.error(`A socket was refused: ${String(error)}`);
      return undefined;
    }
  }

  #dropWhenSignedOut(socket: WebSocket, request: IncomingMessage, { room, user }: Visitor): void {
    if (this.#options.identifyEveryMs === undefined) return;
    const check = async (): Promise<void> => {
      const visitor = await this.#visitorOf(request, false);
      if (visitor?.room !== room || visitor.user !== user) socket.terminate();
    };
    const timer = setInterval(() => void check(), this.#options.identifyEveryMs);
    socket.on('close', () => clearInterval(timer));
  }

  #relayedVisitor({ headers }: IncomingMessage): Visitor | undefined {
    const [given, secret] = [Buffer.from(String(headers['relay-secret'])), Buffer.from(this.#secret)];
    if (given.length !== secret.length || !timingSafeEqual(given, secret)) return undefined;
    return JSON.parse(decodeURIComponent(String(headers['relay-visitor']))) as Visitor;
  }

  async #place(socket: WebSocket, visitor: Visitor, isRelayed: boolean): Promise<void> {
    const { room, user } = visitor;
    if (!this.#rooms.has(room)) this.#rooms.set(room, this.#claim(room));
    const hosted = await this.#rooms.get(room);
    if (hosted?.isEnding) return hosted.end().then(() => this.#place(socket, visitor, isRelayed));
    if (hosted !== undefined) return hosted.connect(socket, user);
    const [holder] = await this.#options.client.contenders(`host/${room}`);
    // A socket is relayed only once, so it cannot go round in circles.
    if (holder === undefined || isRelayed) throw new Error('the host is changing');
    const { address, secret } = JSON.parse(holder.value) as { address: string; secret: string };
    await relay(socket, address, {
      'relay-secret': secret,
      'relay-visitor': encodeURIComponent(JSON.stringify(visitor)),
    });
  }

  async #claim(room: string): Promise<HostedRoom | undefined> {
    const value = JSON.stringify({ address: this.#options.address, secret: this.#secret });
    let lock: Lock | undefined;
    let hosted: HostedRoom | undefined;
    try {
      lock = await this.#options.client.tryLock(`host/${room}`, { value, ttlMs: LOCK_TTL_MS });
      if (lock === undefined) return undefined;
      const object = await this.#options.open(room, () => hosted?.requestSave());
      hosted = new HostedRoom(object, lock, {
        isCareful: () => this.#carefulRooms.has(room),
        beCareful: () => {
          this.#carefulRooms.add(room);
          void sleep(CAREFUL_MS, undefined, { ref: false }).then(() => this.#carefulRooms.delete(room));
        },
        onEnd: () => this.#rooms.delete(room),
      });
      return hosted;
    } finally {
      if (hosted === undefined) {
        await lock?.release();
        this.#rooms.delete(room);
      }
    }
  }
}

/** Passes messages both ways. When one socket closes, so does the other. */
async function relay(near: WebSocket, address: string, headers: Record<string, string>): Promise<void> {
  if (near.readyState !== WebSocket.OPEN) return;
  const far = new WebSocket(address, { headers, handshakeTimeout: PING_EVERY_MS });
  far.on('error', () => far.terminate());
  for (const [from, to] of [
    [near, far],
    [far, near],
  ] as const) {
    from.on('message', (data: Buffer, isBinary) => sendOrDrop(to, isBinary ? data : data.toString()));
    from.on('close', (code, reason) => (CODES_WITHOUT_FRAME.has(code) ? to.close() : to.close(code, reason)));
  }
  await once(far, 'open');
  dropWhenSilent(far);
}

/** A frozen host, or a page that has lost its network, never closes its socket. */
function dropWhenSilent(socket: WebSocket): WebSocket {
  if (socket.readyState !== WebSocket.OPEN) return socket;
  let hasAnswered = true;
  const timer = setInterval(() => {
    if (!hasAnswered) return socket.terminate();
    hasAnswered = false;
    socket.ping();
  }, PING_EVERY_MS);
  return socket.on('pong', () => (hasAnswered = true)).on('close', () => clearInterval(timer));
}
