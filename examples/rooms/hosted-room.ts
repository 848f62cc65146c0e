// A room on its host. No message leaves before the changes ahead of it are stored.
import { setTimeout as sleep } from 'node:timers/promises';
import { isFlotillaError, type Lock } from 'flotilla';
import { WebSocket } from 'ws';
import type { LiveObject } from './live-object.ts';
import { Visit, type VisitedRoom } from './visit.ts';

/** A host that stops, or gives up a room, waits this long for the object's calls, and as long for its last save. */
const GRACE_MS = 2_000;
/** So long does a careful room wait for a call before the next one, and a room without visitors for its `end`. */
const CALL_MS_MAX = 10_000;
/** A save with such an error is refused for its content, so the next host could not store that either. */
const UNSTORABLE = new Set(['InvalidArgument', 'LimitExceeded']);

/** What a room needs of its host. */
export interface RoomHost {
  /** A careful room saves after each call of the object, before the next call begins. That shows who is to blame. */
  isCareful(): boolean;
  /** A save was refused for its content, and the room cannot tell whose message it was. */
  beCareful(): void;
  onEnd(): void;
}

export class HostedRoom implements VisitedRoom {
  readonly name: string;
  readonly object: LiveObject;
  readonly #lock: Lock;
  readonly #host: RoomHost;
  /** A visit stays until it has left, and a save has followed. */
  readonly #visits = new Set<Visit>();
  /** The steps that wait for the next save. */
  readonly #waiting: (() => void)[] = [];
  /** The calls of the object that may have made an unsaved change. Only `receive` has a sender. */
  readonly #unsavedCalls = new Set<{ sender: Visit | undefined }>();
  #carefulCalls: Promise<unknown> = Promise.resolve();
  #saves: Promise<void> = Promise.resolve();
  #maySave = true;
  #ending: Promise<void> | undefined;

  constructor(object: LiveObject, lock: Lock, host: RoomHost) {
    this.name = lock.name;
    this.object = object;
    this.#lock = lock;
    this.#host = host;
    lock.signal.addEventListener('abort', () => this.#endWithoutSave());
  }

  get isEnding(): boolean {
    return this.#ending !== undefined;
  }

  connect(socket: WebSocket, user: string): void {
    if (socket.readyState !== WebSocket.OPEN) return this.afterSave(() => this.#endIfEmpty());
    const visit = new Visit(socket, user, this);
    this.#visits.add(visit);
    void visit.left.then(() =>
      this.afterSave(() => {
        this.#visits.delete(visit);
        this.#endIfEmpty();
      }),
    );
  }

  call(work: () => void | Promise<void>, sender?: Visit): Promise<void> {
    if (!this.#host.isCareful()) return this.#callNow(work, sender);
    const start = this.#carefulCalls.then(() => this.#saves);
    const result = start.then(() => this.#callNow(work, sender));
    this.#carefulCalls = start.then(() => within(CALL_MS_MAX, Promise.allSettled([result])));
    return result;
  }

  /** Saves a change that the object has made by itself. A careful room must find a sender despite a fast timer. */
  requestSave(): void {
    if (this.#host.isCareful()) this.afterSave(() => undefined);
    else void this.#callNow(() => undefined);
  }

  /** One save is in flight. The next save serves all steps that arrive meanwhile. */
  afterSave(step: () => void): void {
    if (this.#maySave && this.#waiting.push(step) === 1) this.#saves = this.#saves.then(() => this.#save());
  }

  giveUp(error: unknown): void {
    console.error(`Giving up ${this.name}: ${String(error)}`);
    this.#endWithoutSave();
  }

  /** Drops the sockets, saves, and releases the lock. Pages then connect again. */
  end(): Promise<void> {
    return (this.#ending ??= this.#end());
  }

  async #callNow(work: () => void | Promise<void>, sender?: Visit): Promise<void> {
    const call = { sender };
    this.#unsavedCalls.add(call);
    try {
      await work();
    } finally {
      this.afterSave(() => this.#unsavedCalls.delete(call));
    }
  }

  async #end(): Promise<void> {
    const endMs = this.#visits.size === 0 ? CALL_MS_MAX : GRACE_MS;
    for (const visit of this.#visits) visit.drop();
    await within(GRACE_MS, Promise.all([...this.#visits].map(({ left }) => left)));
    if ((await within(endMs, this.#endObject())) === undefined)
      console.error(`The object of ${this.name} took more than ${endMs} ms to end. Its later changes are lost.`);
    this.afterSave(() => undefined);
    if (this.#maySave) await within(GRACE_MS, this.#saves);
    this.#maySave = false;
    await this.#lock.release();
    this.#host.onEnd();
  }

  async #endObject(): Promise<'ended'> {
    try {
      await this.object.end?.();
    } catch (error) {
      console.error(`The object of ${this.name} could not end: ${String(error)}`);
    }
    return 'ended';
  }

  #endIfEmpty(): void {
    if (this.#visits.size === 0) void this.end();
  }

  #endWithoutSave(): void {
    this.#maySave = false;
    void this.end();
  }

  async #save(): Promise<void> {
    const waiting = this.#waiting.splice(0);
    if (!this.#maySave) return;
    try {
      await this.object.save();
      this.#lock.signal.throwIfAborted();
      for (const step of waiting) step();
    } catch (error) {
      if (isFlotillaError(error) && UNSTORABLE.has(error.code)) this.#blame();
      this.giveUp(error);
    }
  }

  /** If the change may have come from anybody else, all pages send again, and the next room finds the sender. */
  #blame(): void {
    const [sender, ...others] = new Set([...this.#unsavedCalls].map((call) => call.sender));
    if (sender !== undefined && others.length === 0) sender.refuseUnstorable();
    else this.#host.beCareful();
  }
}

function within(ms: number, work: Promise<unknown>): Promise<unknown> {
  return Promise.race([work, sleep(ms, undefined, { ref: false })]);
}
