import type { FlotillaError } from '@flotilla/errors';
import type { WatchMessage } from '@flotilla/protocol';
import type { WatchChunk, Watcher } from '../watch/watch-hub.js';
import type { Sleeper } from './group-watches.js';
import type { ServedWatch } from './relay.js';
import type { SendBuffer } from './send-buffer.js';
import type { Watches, WatchRequester } from './watches.js';

/** One watch of one connection. */
export class ConnectionWatch implements WatchRequester, ServedWatch {
  readonly message: WatchMessage;
  readonly #buffer: SendBuffer;
  readonly #watches: Watches;
  readonly #onEnded: (id: number) => void;
  readonly #onStarted: ((watch: ConnectionWatch) => void) | undefined;
  #watcher: Watcher | undefined;
  #progressWanted = false;
  cancelled = false;
  /** The last revision that the client was told. */
  told = 0;

  constructor(
    message: WatchMessage,
    buffer: SendBuffer,
    watches: Watches,
    onEnded: (id: number) => void,
    onStarted?: (watch: ConnectionWatch) => void,
  ) {
    this.message = message;
    this.#buffer = buffer;
    this.#watches = watches;
    this.#onEnded = onEnded;
    this.#onStarted = onStarted;
  }

  begin(): void {
    this.#watches.begin(this.message, this);
  }

  started(watcher: Watcher, nextRevision: number): void {
    this.adopted(watcher, nextRevision - 1);
    this.#buffer.writer.watchStarted(this.message.id, nextRevision, this.message.part);
    this.#buffer.eventsWritten();
    if (this.#progressWanted) this.wantProgress();
    this.#onStarted?.(this);
  }

  /** Continues a watch that has started for the client. */
  adopted(watcher: Watcher, told: number): void {
    this.#watcher = watcher;
    this.told = told;
  }

  /**
   * Leaves the rest of the watch to a sleeper, if the client has all events and waits for nothing. Returns whether it
   * did.
   */
  handOver(sleeper: Sleeper): boolean {
    return (
      this.#watcher !== undefined &&
      !this.#progressWanted &&
      this.#watches.sleep(this.message.group, this.#watcher, sleeper)
    );
  }

  offer(chunk: WatchChunk): boolean {
    if (this.#buffer.pauses(this.message.id)) return false;
    this.#buffer.writer.watchEvents(this.message.id, chunk.through, chunk.partial, chunk.events, this.message.part);
    this.told = chunk.through;
    this.#buffer.eventsWritten();
    return true;
  }

  ended(error: FlotillaError): void {
    this.#onEnded(this.message.id);
    this.#watcher = undefined;
    this.#buffer.writer.watchEnded(this.message.id, error, this.message.part);
    this.#buffer.eventsWritten();
  }

  caughtUp(revision: number): void {
    if (this.#progressWanted) this.#sendProgress(revision);
  }

  /** The client asks up to which revision it has received all events. */
  wantProgress(): void {
    this.#progressWanted = true;
    this.progressDue(true);
  }

  /** Sends a progress message if one was requested and the watch has caught up. */
  progressDue(asked: boolean = this.message.progress): void {
    if (!asked || this.#watcher === undefined || this.#buffer.pauses(this.message.id)) return;
    const revision = this.#watches.progress(this.message.group, this.#watcher);
    if (revision !== undefined) this.#sendProgress(revision);
  }

  #sendProgress(revision: number): void {
    this.#progressWanted = false;
    this.#buffer.writer.watchProgress(this.message.id, revision, this.message.part);
    this.told = revision;
    this.#buffer.eventsWritten();
  }

  resume(): void {
    if (this.#watcher !== undefined) this.#watches.resume(this.message.group, this.#watcher, this);
    if (this.#progressWanted) this.wantProgress();
  }

  /** The client cancelled the watch. */
  cancel(): void {
    this.cancelled = true;
    const watcher = this.#watcher;
    this.#watcher = undefined;
    if (watcher !== undefined) this.#watches.end(this.message.group, watcher);
  }
}
