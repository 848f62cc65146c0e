import { joined, MemoryFolder, type MemoryNode } from './memory-folder.js';
import { MemoryInode } from './memory-inode.js';

/**
 * One thing that a crash decides: the content of a sector, the size of a file, or whether a change of a name is kept.
 */
export interface CrashChoice {
  readonly path: string;
  readonly what: 'sector' | 'size' | 'name';
  /** Number of the sector in its file; otherwise 0. */
  readonly sector: number;
  /** Number of possible outcomes. 0 is the durable one, `count - 1` the latest. */
  readonly count: number;
}

/**
 * What survives a crash. `none`: nothing that was not synced. `all`: everything. `process`: only the process died, so
 * everything is still visible, but unsynced data is still not durable. A function chooses an outcome from 0 to `count -
 * 1` for each item. For a sector, it can also return bytes, to simulate a disk that does not write whole sectors.
 */
export type Survival = 'none' | 'all' | 'process' | ((choice: CrashChoice) => number | Uint8Array);

/** Chooses every outcome with `random`, which must be uniform in [0, 1). */
export function randomSurvival(random: () => number): Survival {
  return (choice) => Math.floor(random() * choice.count);
}

/** The choices that decide the outcome of a crash, in a fixed order. */
export function choicesOf(root: MemoryFolder): CrashChoice[] {
  const list: CrashChoice[] = [];
  const seen = new Set<MemoryNode>();
  const visit = (node: MemoryNode, path: string): void => {
    if (seen.has(node)) return;
    seen.add(node);
    if (node instanceof MemoryInode) {
      for (const { sector, count } of node.choices()) list.push(choiceOf(path, sector, count));
      return;
    }
    for (const name of node.choices()) list.push({ path: joined(path, name), what: 'name', sector: 0, count: 2 });
    for (const [name, child] of node.names) visit(child, joined(path, name));
  };
  visit(root, '');
  return list;
}

/** The tree after a crash with the outcomes that `survive` chooses. */
export function treeAfterCrash(root: MemoryFolder, survive: Exclude<Survival, 'process'>): MemoryFolder {
  const choose = (choice: CrashChoice): number | Uint8Array => {
    if (survive === 'none') return 0;
    return survive === 'all' ? choice.count - 1 : survive(choice);
  };
  const done = new Map<MemoryNode, MemoryNode>();
  const copy = (node: MemoryNode, path: string): MemoryNode => {
    const before = done.get(node);
    if (before !== undefined) return before;
    const after =
      node instanceof MemoryInode
        ? node.afterCrash((sector, count) => choose(choiceOf(path, sector, count)))
        : node.afterCrash(
            (name) => choose({ path: joined(path, name), what: 'name', sector: 0, count: 2 }) !== 0,
            (child, name) => copy(child, joined(path, name)),
          );
    done.set(node, after);
    return after;
  };
  const left = copy(root, '');
  return left instanceof MemoryFolder ? left : new MemoryFolder();
}

/** A copy of the tree, including everything that is not durable. */
export function cloneOf(root: MemoryFolder): MemoryFolder {
  const done = new Map<MemoryNode, MemoryNode>();
  const copy = (node: MemoryNode): MemoryNode => {
    const before = done.get(node);
    if (before !== undefined) return before;
    const after = node instanceof MemoryInode ? node.clone() : node.clone(copy);
    done.set(node, after);
    return after;
  };
  const clone = copy(root);
  return clone instanceof MemoryFolder ? clone : new MemoryFolder();
}

function choiceOf(path: string, sector: number | 'size', count: number): CrashChoice {
  return sector === 'size' ? { path, what: 'size', sector: 0, count } : { path, what: 'sector', sector, count };
}
