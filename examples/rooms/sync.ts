// Keeps a Y.Doc equal to its tenant. It uses no DOM, so it serves any editor that binds to Yjs.
import { isFlotillaError, type Tenants } from 'flotilla/client';
import * as Y from 'yjs';
import type * as Document from './document.ts';
import { applyRows, joinBytes, PART_BYTES, PARTS_MAX, type Piece, type Progress, RESULT_BYTES } from './document.ts';

const RETRY_MS = 1_000;
/** If no result has come this long after a write, the page asks whether a restore has taken that write. */
const UNSEEN_WRITE_MS = 5_000;
/** The page counts as offline once its query has been without a connection for this long. */
const OFFLINE_MS = 2_000;
/** The pause after the query has thrown, as it may in a faulty release. */
const READ_AGAIN_MS = 5_000;
/** The page may no longer read, or its client is closed. */
const ENDS_OF_READING = new Set(['PermissionDenied', 'Shutdown', 'Unauthorized']);
/** The page may no longer write, or the tenant is full. */
const ENDS_OF_WRITING = new Set(['PermissionDenied', 'QuotaExceeded']);
/** The time of `Y.mergeUpdates` grows much faster than the number of its updates. */
const MERGED_AT_ONCE = 32;
const REPLACED = 'The document was restored or removed.';

export type SyncState = 'loading' | 'offline' | 'saving' | 'saved';

export class DocumentSync {
  readonly doc: Y.Doc = new Y.Doc();
  readonly #documents: Tenants<typeof Document>;
  readonly #key: string;
  readonly #onState: (state: SyncState) => void;
  readonly #unsent: Uint8Array[] = [];
  /** The pieces of a row whose end has not arrived yet. */
  #pieces: Piece[] = [];
  #progress: Progress = { read: undefined, written: undefined };
  #following = new AbortController();
  #pause: Promise<unknown> | undefined;
  #isLoaded = false;
  #isOffline = false;
  #offlineTimer: ReturnType<typeof setTimeout> | undefined;
  #endReason: string | undefined;

  constructor(documents: Tenants<typeof Document>, key: string, onState: (state: SyncState) => void) {
    this.#documents = documents;
    this.#key = key;
    this.#onState = onState;
    this.doc.on('update', (update: Uint8Array, origin: unknown) => {
      if (origin === this) return;
      if (this.#unsent.push(update) === 1) void this.#save();
      this.#report();
    });
  }

  /**
   * Resolves to a message for the user once `doc` has changes that the tenant will never have. Then start again with
   * a new DocumentSync, because Yjs cannot take a change back. Rejects if the page may no longer read the document.
   */
  async run(): Promise<string> {
    this.#report();
    try {
      while (this.#endReason === undefined) await this.#readNext();
      return this.#endReason;
    } catch (error) {
      this.#end((error as Error).message);
      throw error;
    } finally {
      clearTimeout(this.#offlineTimer);
      this.doc.destroy();
    }
  }

  /** Whether a reload would lose edits. */
  get hasUnsavedEdits(): boolean {
    return this.#unsent.length > 0;
  }

  /** Holds the edits of others back until `ended` resolves. The page's own edits are still saved. */
  pauseUntil(ended: Promise<unknown>): void {
    this.#pause = ended;
  }

  /** The arguments of a followed query are fixed, so this follows it only until the page has made progress. */
  async #readNext(): Promise<void> {
    const { signal } = (this.#following = new AbortController());
    const args = [this.#progress, bytesOf(this.#pieces)] as const;
    const onConnection = (isConnected: boolean): void => {
      if (!signal.aborted) this.#noteConnection(isConnected);
    };
    this.#noteConnection(false);
    try {
      for await (const pieces of this.#documents.follow(this.#key, { query: 'after', args, signal, onConnection })) {
        await this.#pause;
        if (this.#endReason !== undefined) return;
        if (pieces === undefined) return this.#end(REPLACED);
        this.#apply(pieces, args[0].written);
        this.#isLoaded ||= bytesOf(pieces) < RESULT_BYTES && this.#pieces.length === 0;
        this.#report();
        if (pieces.length > 0) return;
      }
    } catch (error) {
      if (signal.aborted) return;
      if (isFlotillaError(error) && ENDS_OF_READING.has(error.code)) throw error;
      console.error(error);
      await sleep(READ_AGAIN_MS);
    }
  }

  /** Each new query begins without a connection, so only a lasting lack of one counts. */
  #noteConnection(isConnected: boolean): void {
    const show = (isOffline: boolean): void => {
      this.#isOffline = isOffline;
      this.#report();
    };
    if (isConnected) {
      clearTimeout(this.#offlineTimer);
      this.#offlineTimer = undefined;
      if (this.#isOffline) show(false);
    } else if (this.#endReason === undefined) {
      this.#offlineTimer ??= setTimeout(() => show(true), OFFLINE_MS);
    }
  }

  /** @param checked The write that the query has found in the tenant */
  #apply(pieces: readonly Piece[], checked: Document.Mark | undefined): void {
    const rows: Uint8Array[] = [];
    for (const piece of pieces) {
      const { id, stamp, isSnapshot, size } = piece;
      const [first = piece] = this.#pieces;
      const all = [...this.#pieces.splice(0), piece];
      // The half-read row was compacted or restored meanwhile. The next query starts at the beginning of a row.
      if (first.stamp !== stamp || first.isSnapshot !== isSnapshot) break;
      if (bytesOf(all) < size) {
        this.#pieces = all;
        break;
      }
      const update = joinBytes(all.map(({ data }) => data));
      const { written } = this.#progress;
      // If a push has succeeded meanwhile, the tenant has checked the stamps before they expired.
      if (piece.mustCompare && written === checked && !this.#isContainedIn(update)) return this.#end(REPLACED);
      rows.push(update);
      const hasReadWrite = written === checked && (written?.id ?? 0) <= id;
      this.#progress = { read: { id, stamp }, written: hasReadWrite ? undefined : written };
    }
    if (rows.length > 0) applyRows(this.doc, rows, this);
  }

  /** Whether a snapshot has all insertions and deletions of `doc`, apart from the unsaved ones. */
  #isContainedIn(snapshot: Uint8Array): boolean {
    const stored = new Y.Doc();
    applyRows(stored, [snapshot, ...this.#unsent]);
    const before = Y.snapshot(stored);
    Y.applyUpdate(stored, Y.encodeStateAsUpdate(this.doc));
    return Y.equalSnapshots(before, Y.snapshot(stored));
  }

  /** One push is in flight. What the user types meanwhile, or offline, is merged into the next pushes. */
  async #save(): Promise<void> {
    try {
      while (this.#unsent.length > 0 && this.#endReason === undefined) {
        const [count, progress] = [countForPush(this.#unsent), this.#progress];
        const written = await this.#push(merged(this.#unsent.slice(0, count)));
        if (written === undefined) return this.#end(REPLACED);
        if (written === 'uploadAgain') continue;
        if (written === 'readFirst') {
          while (this.#progress === progress && this.#endReason === undefined) await sleep(RETRY_MS);
          continue;
        }
        this.#unsent.splice(0, count);
        this.#progress = { ...this.#progress, written };
        const following = this.#following;
        setTimeout(() => following.abort(), UNSEEN_WRITE_MS);
      }
      this.#report();
    } catch (error) {
      this.#end(`Your last change was not saved. ${(error as Error).message}`);
    }
  }

  async #push(update: Uint8Array): Promise<Document.Pushed> {
    const [documents, key, progress] = [this.#documents, this.#key, this.#progress];
    // Yjs ignores an update that it gets twice, so a repeated push does no harm.
    if (update.length <= PART_BYTES) return this.#retry(() => documents.of(key).push(progress, update));
    const upload = { name: crypto.randomUUID(), count: Math.ceil(update.length / PART_BYTES) - 1 };
    if (upload.count >= PARTS_MAX) throw new Error('The change is too large.');
    const part = (number: number): Uint8Array => update.slice(number * PART_BYTES, (number + 1) * PART_BYTES);
    for (let number = 0; number < upload.count; number++)
      await this.#retry(() => documents.of(key).stage(upload.name, number, part(number)));
    // This push uses up the parts, so a repeat must get the first result.
    return this.#retry((idempotencyKey) =>
      documents.of(key, { idempotencyKey }).push(progress, part(upload.count), upload),
    );
  }

  /** Only a deliberate refusal ends the attempts. */
  async #retry<T>(call: (idempotencyKey: string) => Promise<T>): Promise<T> {
    for (let idempotencyKey = crypto.randomUUID(); ;) {
      try {
        return await call(idempotencyKey);
      } catch (error) {
        const isRefusal = isFlotillaError(error)
          ? ENDS_OF_WRITING.has(error.code)
          : (error as Error).name === 'Refusal';
        if (isRefusal || this.#endReason !== undefined) throw error;
        console.error(error);
        // A command that throws has changed nothing, but the same key would get the same error.
        if (!isFlotillaError(error)) idempotencyKey = crypto.randomUUID();
        await sleep(RETRY_MS);
      }
    }
  }

  #end(reason: string): void {
    // Nothing that the user types from now on would be saved.
    if (this.#endReason === undefined) this.#onState('loading');
    this.#endReason ??= reason;
    this.#following.abort();
  }

  #report(): void {
    if (this.#endReason !== undefined) return;
    if (!this.#isLoaded) this.#onState('loading');
    else if (this.#isOffline) this.#onState('offline');
    else this.#onState(this.hasUnsavedEdits ? 'saving' : 'saved');
  }
}

/** A push takes as many updates as fit into one part, and at least one. So a long backlog never blocks the thread. */
function countForPush(updates: readonly Uint8Array[]): number {
  let bytes = 0;
  const firstTooMany = updates.findIndex(({ length }) => (bytes += length) > PART_BYTES);
  return firstTooMany === -1 ? updates.length : Math.max(1, firstTooMany);
}

function merged(updates: Uint8Array[]): Uint8Array {
  if (updates.length <= MERGED_AT_ONCE) return Y.mergeUpdates(updates);
  const half = Math.floor(updates.length / 2);
  return Y.mergeUpdates([merged(updates.slice(0, half)), merged(updates.slice(half))]);
}

function bytesOf(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { data }) => sum + data.length, 0);
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
