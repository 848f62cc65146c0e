import { invalid } from '../storage-errors.js';
import type { MemoryInode } from './memory-inode.js';

/** A file or folder. */
export type MemoryNode = MemoryInode | MemoryFolder;

/** One atomic change of a folder's names. */
interface NameChange {
  /** The removed name, if any. */
  readonly from: string | undefined;
  /** The added name, if any. */
  readonly to: string | undefined;
  readonly node: MemoryNode;
}

/**
 * The names of a folder in two layers: the current ones and the durable ones. Between them are the changes that are not
 * synced yet. A failed sync keeps these changes: names are in the file system's journal, and its failure is permanent,
 * unlike that of a file's pages.
 */
export class MemoryFolder {
  readonly names: Map<string, MemoryNode> = new Map();
  #durable = new Map<string, MemoryNode>();
  #changes: NameChange[] = [];

  get isDirty(): boolean {
    return this.#changes.length > 0;
  }

  /** Adds a new file. */
  link(name: string, node: MemoryNode): void {
    this.#change({ from: undefined, to: name, node });
  }

  unlink(name: string, node: MemoryNode): void {
    this.#change({ from: name, to: undefined, node });
  }

  rename(from: string, to: string, node: MemoryNode): void {
    this.#change({ from, to, node });
  }

  /** Adds a file whose name is durable at once. */
  linkDurably(name: string, node: MemoryNode): void {
    this.names.set(name, node);
    this.#durable.set(name, node);
  }

  /** Makes the names durable. */
  settle(): void {
    for (const change of this.#changes) applyChange(this.#durable, change);
    this.#changes = [];
  }

  /** One name per change that a crash may keep or drop. */
  choices(): string[] {
    return this.#changes.map((change) => change.to ?? change.from ?? '');
  }

  /** The folder after a power cut, with everything durable. `keep` is called once per change, in order. */
  afterCrash(keep: (name: string) => boolean, copy: (node: MemoryNode, name: string) => MemoryNode): MemoryFolder {
    const names = new Map(this.#durable);
    for (const change of this.#changes) {
      if (keep(change.to ?? change.from ?? '')) applyChange(names, change);
    }
    const left = new MemoryFolder();
    for (const [name, node] of names) left.linkDurably(name, copy(node, name));
    return left;
  }

  /** A copy of both layers. */
  clone(copy: (node: MemoryNode) => MemoryNode): MemoryFolder {
    const clone = new MemoryFolder();
    for (const [name, node] of this.names) clone.names.set(name, copy(node));
    for (const [name, node] of this.#durable) clone.#durable.set(name, copy(node));
    clone.#changes = this.#changes.map((change) => ({ ...change, node: copy(change.node) }));
    return clone;
  }

  #change(change: NameChange): void {
    applyChange(this.names, change);
    this.#changes.push(change);
  }
}

function applyChange(names: Map<string, MemoryNode>, change: NameChange): void {
  if (change.from !== undefined && names.get(change.from) === change.node) names.delete(change.from);
  if (change.to !== undefined) names.set(change.to, change.node);
}

export function joined(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

/** Splits a path into names. @throws {FlotillaError} InvalidArgument if it leaves the tree */
export function partsOf(path: string): string[] {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw invalid('path', `${path} leaves the tree`);
  return parts;
}
