import { mkdir, mkdtemp, readdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { aborted, invalidArgument } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { NodeStorage } from '@flotilla/storage';
import { openNodeStorage } from '@flotilla/storage-node';
import { openError } from './file-errors.js';

/** Names that a data folder may have before it is used: a file system's own, and what an interrupted restore left. */
const HARMLESS: ReadonlySet<string> = new Set([
  'lost+found',
  '.gitignore',
  'lock',
  'lock.owner',
  'lock.question',
  'identity',
  'catalog',
  'snapshots',
]);

/** The data folders that a restore fills. Disposing of them before `keep` removes all that the restore has made. */
export class RestoreFolders implements AsyncDisposable {
  /** Folders that were missing, the innermost first. */
  readonly #created: string[] = [];
  readonly #opened: { readonly folder: string; readonly before: readonly string[]; readonly storage: NodeStorage }[] =
    [];
  #isKept = false;

  /**
   * Creates a folder if it is missing, and locks it.
   *
   * @param folder An absolute path
   * @throws InvalidArgument for an unusable name, or a folder with something else in it; StorageLocked, StorageFailed
   */
  async open(folder: string): Promise<NodeStorage> {
    let before: readonly string[];
    try {
      await this.#create(folder);
      before = await readdir(folder);
      // Tries a write, because `access` needs a further permission on Deno.
      await rmdir(await mkdtemp(join(folder, '.writable-')));
    } catch (error) {
      throw openError('write', folder, error);
    }
    const foreign = before.find((name) => !HARMLESS.has(name));
    if (foreign !== undefined) {
      throw invalidArgument('dataFolder', `${folder} is not empty: it holds ${foreign}. Restore into an empty folder`);
    }
    const storage = await openNodeStorage({ folder, runtime: systemRuntime });
    this.#opened.push({ folder, before, storage });
    return storage;
  }

  async #create(folder: string): Promise<void> {
    const outermost = await mkdir(folder, { recursive: true, mode: 0o700 });
    if (outermost === undefined) return;
    const made = [folder];
    for (let path = dirname(folder); path.length >= outermost.length; path = dirname(path)) made.push(path);
    this.#created.unshift(...made);
  }

  keep(): void {
    this.#isKept = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { folder, before, storage } of this.#opened) {
      await storage.close();
      const added = this.#isKept ? [] : (await readdir(folder)).filter((name) => !before.includes(name));
      for (const name of added) await rm(join(folder, name), { recursive: true, force: true });
    }
    // A folder that another process has filled meanwhile stays.
    if (!this.#isKept) for (const folder of this.#created) await rmdir(folder).catch(() => undefined);
  }
}

/** The error undoes the restore, since it disposes of the folders. */
export function checkNotAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw aborted('interrupted; nothing was restored', { outcome: 'definite' });
}
