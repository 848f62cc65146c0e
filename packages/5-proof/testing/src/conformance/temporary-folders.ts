import { invalidArgument } from '@flotilla/errors/internal';

interface FileSystem {
  mkdtempSync(prefix: string): string;
  mkdirSync(path: string): void;
  readdirSync(path: string, options: { recursive: true }): string[];
  statSync(path: string, options: { throwIfNoEntry: false }): { size: number; mtimeMs: number } | undefined;
  cpSync(from: string, to: string, options: { recursive: true }): void;
  rmSync(path: string, options: { recursive: true; force: true }): void;
}

/** The modules are loaded on first use, so that the suite also loads in a browser. */
interface Host {
  readonly process?: {
    readonly getBuiltinModule?: {
      (name: 'node:fs'): FileSystem;
      (name: 'node:os'): { tmpdir(): string };
    };
  };
}

/** The folders of one test, below the system's temporary folder. */
export class TemporaryFolders {
  readonly #files: FileSystem;
  readonly #root: string;
  #count = 0;

  /** @throws InvalidArgument in a runtime without files */
  constructor() {
    const { process } = globalThis as Host;
    if (process?.getBuiltinModule === undefined)
      throw invalidArgument('create', 'makes a machine on disk, which needs real folders: run it on Node or Deno');
    this.#files = process.getBuiltinModule('node:fs');
    this.#root = this.#files.mkdtempSync(`${process.getBuiltinModule('node:os').tmpdir()}/flotilla-machine-`);
  }

  empty(): string {
    const folder = `${this.#root}/${++this.#count}`;
    this.#files.mkdirSync(folder);
    return folder;
  }

  /**
   * Copies a folder as the death of the process would leave it. The copy is synchronous, so the machine's own code
   * cannot run meanwhile. An engine's threads can, as in a compaction, and then the copy is made again.
   */
  copyOf(folder: string): string {
    for (;;) {
      const [before, copy] = [this.#listingOf(folder), this.empty()];
      try {
        this.#files.cpSync(folder, copy, { recursive: true });
        if (this.#listingOf(folder) === before) return copy;
      } catch (error) {
        if (this.#listingOf(folder) === before) throw error;
      }
    }
  }

  remove(): void {
    this.#files.rmSync(this.#root, { recursive: true, force: true });
  }

  #listingOf(folder: string): string {
    const names = this.#files.readdirSync(folder, { recursive: true });
    return JSON.stringify(
      names.map((name) => {
        const file = this.#files.statSync(`${folder}/${name}`, { throwIfNoEntry: false });
        return [name, file?.size, file?.mtimeMs];
      }),
    );
  }
}
