// Files and folders that remember each state since their last sync, so that a power cut can leave any mixture of them.
import { SECTOR_BYTES } from '@flotilla/storage/internal';
import type { CrashChoice, Survival } from '@flotilla/storage/memory';

type Sector = Uint8Array | undefined;

/** What a power cut leaves. */
type PowerCut = Exclude<Survival, 'process'>;

/** A value, and those that it has had since it was last durable. */
export class Unsynced<Key, Value> {
  readonly now: Map<Key, Value> = new Map();
  #earlier = new Map<Key, (Value | undefined)[]>();
  /** The same for those whose sync has failed. No sync makes them durable until they are set again. */
  readonly #unsyncable = new Map<Key, (Value | undefined)[]>();

  set(key: Key, value: Value | undefined): void {
    const earlier = this.#earlier.get(key) ?? this.#unsyncable.get(key) ?? [];
    earlier.push(this.now.get(key));
    this.#earlier.set(key, earlier);
    this.#unsyncable.delete(key);
    if (value === undefined) this.now.delete(key);
    else this.now.set(key, value);
  }

  sync(): void {
    this.#earlier = new Map();
  }

  failSync(): void {
    for (const [key, earlier] of this.#earlier) this.#unsyncable.set(key, earlier);
    this.sync();
  }

  *afterPowerCut(cut: PowerCut, what: CrashChoice['what']): Generator<readonly [Key, Value], void, undefined> {
    for (const key of new Set([...this.now.keys(), ...this.#earlier.keys()])) {
      const values = [...(this.#earlier.get(key) ?? this.#unsyncable.get(key) ?? []), this.now.get(key)];
      const value = values[values.length === 1 ? 0 : survivorOf(cut, what, values.length)];
      if (value !== undefined) yield [key, value];
    }
  }
}

export class FileNode {
  /** No sector is changed in place, so copies of a file share them. A missing one has zeros. */
  readonly #sectors = new Unsynced<number, Sector>();
  readonly #size = new Unsynced<'size', number>();

  get size(): number {
    return this.#size.now.get('size') ?? 0;
  }

  read(position: number, target: Uint8Array): number {
    const length = Math.max(0, Math.min(target.length, this.size - position));
    target.fill(0, 0, length);
    for (const { sector, offset, done, count } of partsOf(position, length))
      target.set(this.#sectors.now.get(sector)?.subarray(offset, offset + count) ?? [], done);
    return length;
  }

  write(position: number, bytes: Uint8Array): void {
    for (const { sector, offset, done, count } of partsOf(position, bytes.length)) {
      const next = this.#sectors.now.get(sector)?.slice() ?? new Uint8Array(SECTOR_BYTES);
      next.set(bytes.subarray(done, done + count), offset);
      this.#sectors.set(sector, next);
    }
    if (position + bytes.length > this.size) this.#size.set('size', position + bytes.length);
  }

  resize(size: number): void {
    if (size < this.size) this.write(size, new Uint8Array(this.size - size));
    this.#size.set('size', size);
  }

  sync(): void {
    this.#sectors.sync();
    this.#size.sync();
  }

  failSync(): void {
    this.#sectors.failSync();
  }

  afterPowerCut(cut: PowerCut): FileNode {
    const left = new FileNode();
    const [[, size] = ['size', 0]] = this.#size.afterPowerCut(cut, 'size');
    left.#size.now.set('size', size);
    for (const [sector, bytes] of this.#sectors.afterPowerCut(cut, 'sector'))
      if (sector * SECTOR_BYTES < size) left.#sectors.now.set(sector, bytes);
    return left;
  }
}

export class FolderNode {
  readonly names: Unsynced<string, FileNode | FolderNode> = new Unsynced();

  sync(): void {
    this.names.sync();
  }

  find(path: string): FileNode | FolderNode | undefined {
    const cut = path.indexOf('/');
    if (cut < 0) return this.names.now.get(path);
    const folder = this.names.now.get(path.slice(0, cut));
    return folder instanceof FolderNode ? folder.find(path.slice(cut + 1)) : undefined;
  }

  /** All files below it, with their paths. */
  *files(prefix = ''): Generator<readonly [string, FileNode], void, undefined> {
    for (const [name, node] of this.names.now) {
      if (node instanceof FileNode) yield [prefix + name, node];
      else yield* node.files(`${prefix}${name}/`);
    }
  }

  /** The size of all files below it. */
  get bytes(): number {
    return [...this.files()].reduce((sum, [, { size }]) => sum + size, 0);
  }

  afterPowerCut(cut: PowerCut): FolderNode {
    const left = new FolderNode();
    for (const [name, node] of this.names.afterPowerCut(cut, 'name')) left.names.now.set(name, node.afterPowerCut(cut));
    return left;
  }
}

/** Which of its values something keeps: 0 is the durable one. These files get no garbled sectors. */
function survivorOf(cut: PowerCut, what: CrashChoice['what'], count: number): number {
  if (typeof cut === 'string') return cut === 'none' ? 0 : count - 1;
  const chosen = cut({ path: '', what, sector: 0, count });
  return typeof chosen === 'number' ? chosen : 0;
}

function* partsOf(
  position: number,
  length: number,
): Generator<Readonly<Record<'sector' | 'offset' | 'done' | 'count', number>>, void, undefined> {
  for (let done = 0; done < length;) {
    const offset = (position + done) % SECTOR_BYTES;
    const count = Math.min(SECTOR_BYTES - offset, length - done);
    yield { sector: (position + done - offset) / SECTOR_BYTES, offset, done, count };
    done += count;
  }
}
