// Keeps a Y.Doc equal to its tenant. It uses no DOM, so it serves any editor that binds to Yjs.
import { isFlotillaError, type Tenants } from 'flotilla/client';
import * as Y from 'yjs';
import type * as Document from './document.ts';
import { joinBytes, PART_BYTES, PARTS_MAX, type Piece, type Progress, RESULT_BYTES } from './document.ts';

const RETRY_MS = 1_000;
/** If no result has come this long after a write, the page asks whether a restore has taken that write. */
const UNSEEN_WRITE_MS = 5_000;
/** Another attempt would be refused too. */
const REFUSALS = new Set(['InvalidArgument', 'LimitExceeded', 'PermissionDenied', 'QuotaExceeded']);
const REPLACED = 'The document was restored or removed.';

export type SyncState = 'loading' | 'saving' | 'saved';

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
      this.doc.destroy();
    }
  }

  /** Holds the edits of others back until `ended` resolves. The page's own edits are still saved. */
  pauseUntil(ended: Promise<unknown>): void {
    this.#pause = ended;
  }

  /** The arguments of a followed query are fixed, so this follows it only until the page has made progress. */
  async #readNext(): Promise<void> {
    const { signal } = (this.#following = new AbortController());
    const args = [this.#progress, bytesOf(this.#pieces)] as const;
    try {
      for await (const pieces of this.#documents.follow(this.#key, { query: 'after', args, signal })) {
        await this.#pause;
        if (this.#endReason !== undefined) return;
        if (pieces === undefined) return this.#end(REPLACED);
        this.#apply(pieces, args[0].written);
        this.#isLoaded ||= bytesOf(pieces) < RESULT_BYTES && this.#pieces.length === 0;
        this.#report();
        if (pieces.length > 0) return;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** @param checked The write that the query has found in the tenant */
  #apply(pieces: readonly Piece[], checked: Document.Mark | undefined): void {
    for (const piece of pieces) {
      const { id, stamp, isSnapshot, size } = piece;
      const [first = piece] = this.#pieces;
      const all = [...this.#pieces.splice(0), piece];
      // The half-read row was compacted or restored meanwhile. The next query starts at the beginning of a row.
      if (first.stamp !== stamp || first.isSnapshot !== isSnapshot) return;
      const update = joinBytes(all.map(({ data }) => data));
      if (update.length < size) {
        this.#pieces = all;
        return;
      }
      Y.applyUpdate(this.doc, update, this);
      const { written } = this.#progress;
      const hasReadWrite = written === checked && (written?.id ?? 0) <= id;
      this.#progress = { read: { id, stamp }, written: hasReadWrite ? undefined : written };
    }
  }

  /** One push is in flight. What the user types meanwhile, or offline, is merged into the next push. */
  async #save(): Promise<void> {
    try {
      while (this.#unsent.length > 0 && this.#endReason === undefined) {
        const count = this.#unsent.length;
        const written = await this.#push(Y.mergeUpdates(this.#unsent));
        if (written === undefined) return this.#end(REPLACED);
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

  async #push(update: Uint8Array): Promise<Document.Mark | undefined> {
    const [documents, key, progress] = [this.#documents, this.#key, this.#progress];
    // Yjs ignores an update that it gets twice, so a repeated push does no harm.
    if (update.length <= PART_BYTES) return this.#retry(() => documents.of(key).push(progress, update));
    const upload = { name: crypto.randomUUID(), count: Math.ceil(update.length / PART_BYTES) - 1 };
    if (upload.count >= PARTS_MAX) throw new Error('The change is too large.');
    const part = (number: number): Uint8Array => update.slice(number * PART_BYTES, (number + 1) * PART_BYTES);
    for (let number = 0; number < upload.count; number++)
      await this.#retry(() => documents.of(key).stage(upload.name, number, part(number)));
    // This push uses up the parts, so a repeat must get the first result.
    const once = documents.of(key, { idempotencyKey: upload.name });
    return this.#retry(() => once.push(progress, part(upload.count), upload));
  }

  async #retry<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isFlotillaError(error) || REFUSALS.has(error.code) || this.#endReason !== undefined) throw error;
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  #end(reason: string): void {
    this.#endReason ??= reason;
    this.#following.abort();
  }

  #report(): void {
    if (this.#endReason !== undefined) return;
    if (!this.#isLoaded) this.#onState('loading');
    else this.#onState(this.#unsent.length > 0 ? 'saving' : 'saved');
  }
}

function bytesOf(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { data }) => sum + data.length, 0);
}
