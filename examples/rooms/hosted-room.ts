// A room on its host. No message leaves before the changes ahead of it are stored.
import { setTimeout as sleep } from 'node:timers/promises';
import { isFlotillaError, type Lock } from 'flotilla';
import { WebSocket } from 'ws';
import type { LiveObject } from './live-object.ts';
import { Visit, type VisitedRoom } from './visit.ts';

/** A host that stops, or gives up a room, waits this long for the object's calls, and as long for its last save. */
const GRACE_MS = 2_000;
/** A save with such an error is refused for its content, so the next host could not store that either. */
const UNSTORABLE = new Set(['InvalidArgument', 'LimitExceeded']);

export class HostedRoom implements VisitedRoom {
  readonly name: string;
  readonly object: LiveObject;
  readonly #lock: Lock;
  readonly #onEnd: () => void;
  /** A visit stays until it has left, and a save has followed. */
  readonly #visits = new Set<Visit>();
  /** The steps that wait for the next save. */
  readonly #waiting: { step: () => void; sender: Visit | undefined }[] = [];
  #saves: Promise<void> = Promise.resolve();
  #maySave = true;
  #ending: Promise<void> | undefined;

  constructor(object: LiveObject, lock: Lock, onEnd: () => void) {
    this.name = lock.name;
    this.object = object;
    this.#lock = lock;
    this.#onEnd = onEnd;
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

  /** One save is in flight. The next save serves all steps that arrive meanwhile. */
  afterSave(step: () => void, sender?: Visit): void {
    if (this.#maySave && this.#waiting.push({ step, sender }) === 1) this.#saves = this.#saves.then(() => this.#save());
  }

  giveUp(error: unknown): void {
    console.error(`Giving up ${this.name}: ${String(error)}`);
    this.#endWithoutSave();
  }

  /** Drops the sockets, saves, and releases the lock. Pages then connect again. */
  end(): Promise<void> {
    return (this.#ending ??= this.#end());
  }

  async #end(): Promise<void> {
    for (const visit of this.#visits) visit.drop();
    await withinGrace(Promise.all([...this.#visits].map(({ left }) => left)));
    await withinGrace(this.#endObject());
    this.#maySave = false;
    await this.#lock.release();
    this.#onEnd();
  }

  async #endObject(): Promise<void> {
    try {
      await this.object.end?.();
    } catch (error) {
      console.error(`The object of ${this.name} could not end: ${String(error)}`);
    }
    this.afterSave(() => undefined);
    if (this.#maySave) await this.#saves;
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
      for (const { step } of waiting) step();
    } catch (error) {
      // Among several senders, the host cannot tell whose message it was. Their pages send again.
      const [sender, another] = new Set(waiting.flatMap((each) => each.sender ?? []));
      if (isFlotillaError(error) && UNSTORABLE.has(error.code) && another === undefined) sender?.refuseUnstorable();
      this.giveUp(error);
    }
  }
}

function withinGrace(work: Promise<unknown>): Promise<unknown> {
  return Promise.race([work, sleep(GRACE_MS, undefined, { ref: false })]);
}
