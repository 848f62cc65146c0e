const SLAB_BYTES = 32_768;
/** Longer records get a slab of their own. */
const SHARED_RECORD_BYTES_MAX = 4_096;
/** A slab whose used fraction falls below this is evacuated. So a record is moved three times at most, on average. */
const USED_MIN = 0.75;
const ROW_BYTES = 4;
/** Heap that the objects of a slab take, in bytes; measured on Node 24. */
const SLAB_HEAP_BYTES = 350;

/**
 * A block of memory that many small records share, or one large record. Records fill it from the front, and the numbers
 * of their rows from the back. Written bytes never change, so views of them stay valid.
 */
export class Slab {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** Bytes of the records that are in use, with their row numbers. */
  used: number = 0;
  readonly #view: DataView;
  #front = 0;
  #back: number;

  constructor(id: number, size: number) {
    this.id = id;
    this.bytes = new Uint8Array(size);
    this.#view = new DataView(this.bytes.buffer);
    this.#back = size;
  }

  fits(length: number): boolean {
    return this.#front + length + ROW_BYTES <= this.#back;
  }

  /** Returns where the record of this row must be written. */
  reserve(row: number, length: number): number {
    this.#back -= ROW_BYTES;
    this.#view.setInt32(this.#back, row, true);
    this.used += length + ROW_BYTES;
    this.#front += length;
    return this.#front - length;
  }

  /** The rows whose records were ever written here. */
  *rows(): Generator<number, void, undefined> {
    for (let at = this.bytes.length - ROW_BYTES; at >= this.#back; at -= ROW_BYTES) yield this.#view.getInt32(at, true);
  }
}

/**
 * The memory of a store's records, outside the JavaScript heap. Sparse slabs are evacuated, so that all together stay
 * within 1 / {@link USED_MIN} of the records in use.
 */
export class RecordSlabs {
  readonly #slabs: (Slab | undefined)[] = [];
  readonly #freeIds: number[] = [];
  readonly #evacuate: (slab: Slab) => void;
  /** The slabs that `freeSparse` will free. */
  readonly #sparse: Slab[] = [];
  #current: Slab | undefined;
  #bytes = 0;

  /** @param evacuate - Moves the records in use to `slabFor` their lengths */
  constructor(evacuate: (slab: Slab) => void) {
    this.#evacuate = evacuate;
  }

  /** Bytes of all slabs. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Heap that grows with the data, in bytes: that of all slabs but the one that is being filled. */
  get heapBytes(): number {
    return (this.#slabs.length - this.#freeIds.length - (this.#current === undefined ? 0 : 1)) * SLAB_HEAP_BYTES;
  }

  at(id: number): Slab {
    return this.#slabs[id] as Slab;
  }

  /** A slab with room for a record. Call `freeSparse` once the record is in it. */
  slabFor(length: number): Slab {
    if (length > SHARED_RECORD_BYTES_MAX) return this.#create(length + ROW_BYTES);
    const current = this.#current;
    if (current?.fits(length) === true) return current;
    if (current !== undefined && isSparse(current)) this.#sparse.push(current);
    return (this.#current = this.#create(SLAB_BYTES));
  }

  /** A record is no longer in use. A remaining view keeps its slab in memory. */
  release(slab: Slab, length: number): void {
    const wasSparse = isSparse(slab);
    slab.used -= length + ROW_BYTES;
    if (slab !== this.#current && !wasSparse && isSparse(slab)) this.#sparse.push(slab);
  }

  freeSparse(): void {
    for (let slab = this.#sparse.pop(); slab !== undefined; slab = this.#sparse.pop()) {
      if (slab.used > 0) this.#evacuate(slab);
      this.#slabs[slab.id] = undefined;
      this.#freeIds.push(slab.id);
      this.#bytes -= slab.bytes.length;
    }
  }

  #create(size: number): Slab {
    const slab = new Slab(this.#freeIds.pop() ?? this.#slabs.length, size);
    this.#slabs[slab.id] = slab;
    this.#bytes += size;
    return slab;
  }
}

function isSparse({ used, bytes }: Slab): boolean {
  return used < bytes.length * USED_MIN;
}
