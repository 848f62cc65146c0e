// Files and folders that remember each state since their last sync, so that a power cut can leave any mixture of them.
import type { Prng } from '@flotilla/runtime/virtual';
import { SECTOR_BYTES } from '@flotilla/storage/internal';

type Sector = Uint8Array | undefined;

/** A value, and those that it has had since it was last durable. */
export class Unsynced<Key, Value> {
  readonly now: Map<Key, Value> = new Map();
  #earlier = new Map<Key, (Value | undefined)[]>();

  set(key: Key, value: Value | undefined): void {
    this.#earlier.set(key, [...(this.#earlier.get(key) ?? []), this.now.get(key)]);
    if (value === undefined) this.now.delete(key);
    else this.now.set(key, value);
  }

  sync(): void {
    this.#earlier = new Map();
  }

  *afterPowerCut(prng: Prng): Generator<readonly [Key, Value], void, undefined> {
    for (const key of new Set([...this.now.keys(), ...this.#earlier.keys()])) {
      const earlier = this.#earlier.get(key);
      const value = earlier === undefined ? this.now.get(key) : prng.pick([...earlier, this.now.get(key)]);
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

  afterPowerCut(prng: Prng): FileNode {
    const left = new FileNode();
    const [[, size] = ['size', 0]] = this.#size.afterPowerCut(prng);
    left.#size.now.set('size', size);
    for (const [sector, bytes] of this.#sectors.afterPowerCut(prng))
      if (sector * SECTOR_BYTES < size) left.#sectors.now.set(sector, bytes);
    return left;
  }
}

export class FolderNode {
  readonly names: Unsynced<string, FileNode | FolderNode> = new Unsynced();

  sync(): void {
    this.names.sync();
  }

  afterPowerCut(prng: Prng): FolderNode {
    const left = new FolderNode();
    for (const [name, node] of this.names.afterPowerCut(prng)) left.names.now.set(name, node.afterPowerCut(prng));
    return left;
  }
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
