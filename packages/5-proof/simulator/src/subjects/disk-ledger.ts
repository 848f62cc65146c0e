import { concat, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import { FileCatalog, type Files } from '@flotilla/storage';

/**
 * A machine on disk that appends each command as a line, and answers with the number of that line. A catalog is its
 * database: one checksummed file that is replaced atomically. It throws if the host breaks the order of the calls.
 */
export class DiskLedger implements StateMachine {
  lines: string[] = [];
  readonly #files: Files;
  #database: FileCatalog | undefined;
  #isSaving = false;

  constructor(files: Files) {
    this.#files = files;
  }

  async open({ folder }: { readonly folder: string }): Promise<Uint8Array | undefined> {
    const database = await FileCatalog.open({ files: this.#files, folder });
    const stored = await database.load();
    this.lines = linesOf(stored.get('lines'));
    this.#database = database;
    return stored.get('record');
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    this.checkIdle('apply');
    return commands.map(({ data }) => utf8Encode(`${this.lines.push(utf8Decode(data))}`));
  }

  checkpoint(record: Uint8Array): Promise<void> {
    return this.#save(bytesOf(this.lines), record);
  }

  snapshot(): PinnedSnapshot {
    return pinLines(this.lines);
  }

  /** Replaces the file at once, as a database would. It then has no record until the next checkpoint. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const chunk of chunks) pieces.push(chunk.slice());
    const bytes = concat(pieces);
    await this.#save(bytes, undefined);
    this.lines = linesOf(bytes);
  }

  async close(): Promise<void> {
    await this.#database?.close();
    this.#database = undefined;
  }

  async #save(lines: Uint8Array, record: Uint8Array | undefined): Promise<void> {
    const database = this.#idleDatabase('checkpoint or restore');
    this.#isSaving = true;
    await database.save(new Map(Object.entries({ lines, record }))).finally(() => (this.#isSaving = false));
  }

  protected checkIdle(call: string): void {
    this.#idleDatabase(call);
  }

  #idleDatabase(call: string): FileCatalog {
    invariant(this.#database !== undefined, `${call} was called on a machine that is not open`);
    invariant(!this.#isSaving, `${call} was called during a checkpoint or a restore`);
    return this.#database;
  }
}

export function pinLines(lines: readonly string[]): PinnedSnapshot {
  const bytes = bytesOf(lines);
  return {
    async *read() {
      yield bytes;
    },
    release: () => undefined,
  };
}

function bytesOf(lines: readonly string[]): Uint8Array {
  return utf8Encode(JSON.stringify(lines));
}

export function linesOf(bytes: Uint8Array | undefined): string[] {
  return bytes === undefined ? [] : (JSON.parse(utf8Decode(bytes)) as string[]);
}
