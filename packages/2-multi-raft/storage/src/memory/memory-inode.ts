import { SECTOR_BYTES } from '../files.js';
import { isZero } from '../segmented-log/sectors.js';

const EMPTY = new Uint8Array(0);
const ZERO_SECTOR = new Uint8Array(SECTOR_BYTES);

/** Earlier contents of a sector, oldest first. Any of them may remain after a crash. */
interface DirtySector {
  readonly versions: Uint8Array[];
  /** A sync of this sector failed. The kernel then treats it as clean, so later syncs do not write it. */
  lost: boolean;
}

/**
 * The bytes of a file in two layers: the current ones and the durable ones. Between them are the dirty sectors, each
 * with all its contents since it was last durable.
 */
export class MemoryInode {
  /** The start of the file, in whole sectors. The rest is zeros, as most of a log's segment is, and takes no memory. */
  #bytes: Uint8Array = EMPTY;
  #size = 0;
  readonly #listed = new Map<number, DirtySector>();
  /** The last write, if it added new sectors. Most become durable at once, so they are listed only on demand. */
  #appended: { readonly position: number; readonly length: number } | undefined;
  /** Sizes since the last durable one, oldest first; empty if the current size is durable. */
  #sizes: number[] = [];

  get size(): number {
    return this.#size;
  }

  get #dirty(): Map<number, DirtySector> {
    if (this.#appended === undefined) return this.#listed;
    const { position, length } = this.#appended;
    this.#appended = undefined;
    for (let at = position; at < position + length; at += SECTOR_BYTES) {
      this.#listed.set(at / SECTOR_BYTES, { versions: [ZERO_SECTOR], lost: false });
    }
    return this.#listed;
  }

  /** Whether a power cut now could leave anything but the current content. */
  get isDirty(): boolean {
    return this.#dirty.size > 0 || this.#sizes.length > 0;
  }

  /** A copy of the current bytes, all or those in [start, end). */
  content(start: number = 0, end: number = this.#size): Uint8Array {
    const copy = new Uint8Array(Math.max(0, Math.min(end, this.#size) - start));
    copy.set(this.#bytes.subarray(start, start + copy.length));
    return copy;
  }

  read(position: number, target: Uint8Array): number {
    const end = Math.min(this.#size, position + target.length);
    if (end <= position) return 0;
    const held = this.#bytes.subarray(position, end);
    target.set(held);
    target.fill(0, held.length, end - position);
    return end - position;
  }

  /** Writes to the current layer and marks the sectors as dirty. */
  write(position: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const end = position + bytes.length;
    const addsSectors = position >= this.#size && position % SECTOR_BYTES === 0;
    if (addsSectors && this.#appended === undefined) this.#appended = { position, length: bytes.length };
    else this.#markDirty(position, end);
    this.#put(position, bytes);
    if (end > this.#size) {
      this.#sizes.push(this.#size);
      this.#size = end;
    }
  }

  #markDirty(position: number, end: number): void {
    for (let sector = Math.floor(position / SECTOR_BYTES); sector * SECTOR_BYTES < end; sector++) {
      const at = sector * SECTOR_BYTES;
      const before = at < this.#bytes.length ? this.#bytes.slice(at, at + SECTOR_BYTES) : ZERO_SECTOR;
      const dirty = this.#dirty.get(sector);
      if (dirty === undefined) this.#dirty.set(sector, { versions: [before], lost: false });
      else {
        dirty.versions.push(before);
        dirty.lost = false;
      }
    }
  }

  /** Makes a range durable with its current content, and the file size needed to read it. */
  settleRange(position: number, length: number): void {
    if (this.#sizes.length > 0) this.#sizes = [];
    if (this.#appended?.position === position && this.#appended.length === length) {
      this.#appended = undefined;
      return;
    }
    for (let sector = Math.floor(position / SECTOR_BYTES); sector * SECTOR_BYTES < position + length; sector++) {
      this.#dirty.delete(sector);
    }
  }

  /** Makes everything durable, except sectors lost by a failed sync. */
  settle(): void {
    for (const [sector, dirty] of this.#dirty) if (!dirty.lost) this.#dirty.delete(sector);
    this.#sizes = [];
  }

  /** A sync failed: dirty sectors count as clean, and no later sync will write them. */
  lose(): void {
    for (const dirty of this.#dirty.values()) dirty.lost = true;
  }

  /**
   * The choices that decide the outcome of a crash: the content of each dirty sector, and the size. Each comes with its
   * number of possible values.
   */
  choices(): { readonly sector: number | 'size'; readonly count: number }[] {
    const list: { sector: number | 'size'; count: number }[] = [];
    for (const [sector, dirty] of this.#dirty) list.push({ sector, count: dirty.versions.length + 1 });
    if (this.#sizes.length > 0) list.push({ sector: 'size', count: this.#sizes.length + 1 });
    return list;
  }

  /**
   * The file after a power cut, with everything durable. `choose` is called for each dirty sector and for the size. It
   * returns one of `count` values, where 0 is the durable one and the last is the current one, or different bytes for
   * the sector.
   */
  afterCrash(choose: (sector: number | 'size', count: number) => number | Uint8Array): MemoryInode {
    const left = new MemoryInode();
    left.#bytes = this.#bytes.slice();
    for (const [sector, dirty] of this.#dirty) {
      const chosen = choose(sector, dirty.versions.length + 1);
      const version = typeof chosen === 'number' ? dirty.versions[chosen] : chosen.subarray(0, SECTOR_BYTES);
      if (version !== undefined) left.#put(sector * SECTOR_BYTES, version);
    }
    left.#size = this.#size;
    const chosen = this.#sizes.length > 0 ? choose('size', this.#sizes.length + 1) : undefined;
    if (typeof chosen === 'number') left.#size = this.#sizes[chosen] ?? this.#size;
    left.#bytes.fill(0, left.#size);
    return left;
  }

  /** A copy of both layers. */
  clone(): MemoryInode {
    const copy = new MemoryInode();
    copy.#bytes = this.#bytes.slice();
    copy.#size = this.#size;
    copy.#sizes = [...this.#sizes];
    for (const [sector, dirty] of this.#dirty) {
      copy.#dirty.set(sector, { versions: [...dirty.versions], lost: dirty.lost });
    }
    return copy;
  }

  /** Changes bytes in both layers, to simulate bit rot or a misdirected write. */
  tamper(position: number, bytes: Uint8Array): void {
    this.#put(position, bytes);
    this.#size = Math.max(this.#size, position + bytes.length);
    this.settleRange(position, bytes.length);
  }

  #put(position: number, bytes: Uint8Array): void {
    const held = Math.max(0, this.#bytes.length - position);
    const needed = held < bytes.length && isZero(bytes, held) ? bytes.subarray(0, held) : bytes;
    if (needed.length === 0) return;
    this.#reserve(position + needed.length);
    this.#bytes.set(needed, position);
  }

  /** Reserves space for `end` bytes in whole sectors. */
  #reserve(end: number): void {
    if (end <= this.#bytes.length) return;
    const sectors = Math.ceil(end / SECTOR_BYTES);
    const grown = new Uint8Array(Math.max(sectors * SECTOR_BYTES, this.#bytes.length * 2));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
