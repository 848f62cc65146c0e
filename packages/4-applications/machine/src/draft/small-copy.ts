import {
  copyOf,
  type Fields,
  isContainer,
  isObject,
  kindOf,
  leafSize,
  SMALL_BYTES_MAX,
} from '@flotilla/machine-format/internal';

/** The size of the head of a container, a string or bytes, and the least size of any value (bytes). */
const HEAD_BYTES = 1;

/**
 * Containers that were once too large, so that nothing tries to copy them again: merely starting to list the keys of a
 * large object takes time in proportion to their number. It affects only speed.
 */
const TOO_LARGE = new WeakSet<object>();

/**
 * Copies the small parts of a state. It adds up their size while it copies, since `sizeOf` and `copyOf` take several
 * times as long, and a scan needs a copy of each item. It relies on a state being a tree of plain values.
 */
export class SmallCopier {
  /** The size of the object that was tried last. */
  #bytes = 0;

  /** A deep copy, or undefined for a container above about `SMALL_BYTES_MAX`. */
  copy(part: object): object | undefined {
    return this.#object(part, true);
  }

  #object(part: object, isRoot: boolean): object | undefined {
    if (part instanceof Date) {
      this.#bytes = leafSize(part);
      return new Date(part.getTime());
    }
    if (TOO_LARGE.has(part)) return void this.#sized(Infinity);
    // These two tests take less time than `kindOf`.
    const kind = Array.isArray(part) ? 'array' : part.constructor === Object ? 'object' : kindOf(part);
    // Bytes have no proxy, so only their container can put off their copy.
    if (!isContainer(kind)) return this.#sized(leafSize(part)) || isRoot ? copyOf(part) : undefined;
    const copy =
      kind === 'object'
        ? this.#fields(part as Fields, isRoot)
        : kind === 'array'
          ? this.#items(part as unknown[])
          : this.#collection(part as Map<unknown, unknown> | Set<unknown>);
    if (copy === undefined) TOO_LARGE.add(part);
    return copy;
  }

  #fields(fields: Fields, isRoot: boolean): Fields | undefined {
    let bytes = HEAD_BYTES;
    let isFlat = true;
    for (const name in fields) {
      const field = fields[name];
      // Copying a string costs nothing, so the length of a string does not count towards the size of the root.
      bytes += HEAD_BYTES + name.length + (isRoot && typeof field === 'string' ? HEAD_BYTES : primitiveBytes(field));
      if (!this.#sized(bytes)) return undefined;
      isFlat &&= !isObject(field);
    }
    const copy = { ...fields };
    if (!isFlat) {
      for (const name in fields) {
        const field = fields[name];
        if (!isObject(field) || !Object.hasOwn(fields, name)) continue;
        copy[name] = this.#object(field, false);
        if (!this.#sized((bytes += this.#bytes))) return undefined;
      }
    }
    this.#bytes = bytes;
    return copy;
  }

  #items(items: readonly unknown[], headBytes = HEAD_BYTES): unknown[] | undefined {
    let bytes = headBytes;
    if (!this.#sized(bytes + items.length * HEAD_BYTES)) return undefined;
    const copy = items.slice();
    for (let at = 0; at < copy.length; at++) {
      const item = copy[at];
      if (isObject(item)) copy[at] = this.#object(item, false);
      if (!this.#sized((bytes += isObject(item) ? this.#bytes : primitiveBytes(item)))) return undefined;
    }
    return copy;
  }

  #collection(collection: Map<unknown, unknown> | Set<unknown>): object | undefined {
    if (!this.#sized(collection.size * HEAD_BYTES)) return undefined;
    // The entries of a Map are copied as pairs, whose heads are not stored.
    const pairs = collection instanceof Map ? collection.size : 0;
    const items = this.#items([...collection], HEAD_BYTES * (1 - pairs));
    if (items === undefined) return undefined;
    return collection instanceof Map ? new Map(items as [unknown, unknown][]) : new Set(items);
  }

  /** Notes a size, and returns whether it is small. */
  #sized(bytes: number): boolean {
    this.#bytes = bytes;
    return bytes <= SMALL_BYTES_MAX;
  }
}

/** 0 for an object. */
function primitiveBytes(value: unknown): number {
  if (typeof value === 'string') return HEAD_BYTES + value.length;
  return isObject(value) ? 0 : leafSize(value);
}
