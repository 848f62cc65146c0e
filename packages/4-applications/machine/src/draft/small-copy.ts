import { copyOf, type Fields, isContainer, isObject, kindOf, SMALL_BYTES_MAX } from '@flotilla/machine-format/internal';

/** The least size of a number, of the head of a container, or the like (bytes). So no small part becomes a proxy. */
const PART_BYTES = 1;
const DATE_BYTES = 3;

/**
 * Containers that were once too large, so that nothing tries to copy them again: merely starting to list the keys of a
 * large object takes time in proportion to their number. It affects only speed.
 */
const TOO_LARGE = new WeakSet<object>();

/**
 * Copies the small parts of a state. It estimates their size while it copies, since `sizeOf` and `copyOf` take several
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
      this.#bytes = DATE_BYTES;
      return new Date(part.getTime());
    }
    if (TOO_LARGE.has(part)) return void this.#sized(Infinity);
    // These two tests take less time than `kindOf`.
    const kind = Array.isArray(part) ? 'array' : part.constructor === Object ? 'object' : kindOf(part);
    // Bytes have no proxy, so only their container can put off their copy.
    if (!isContainer(kind)) return this.#sized((part as Uint8Array).byteLength) || isRoot ? copyOf(part) : undefined;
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
    let bytes = PART_BYTES;
    let isFlat = true;
    for (const name in fields) {
      const field = fields[name];
      // Copying a string costs nothing, so the length of a string does not count towards the size of the root.
      bytes += name.length + (isRoot ? PART_BYTES : shallowBytes(field));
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

  #items(items: readonly unknown[]): unknown[] | undefined {
    let bytes = PART_BYTES;
    if (!this.#sized(bytes + items.length * PART_BYTES)) return undefined;
    const copy = items.slice();
    for (let at = 0; at < copy.length; at++) {
      const item = copy[at];
      if (isObject(item)) copy[at] = this.#object(item, false);
      if (!this.#sized((bytes += isObject(item) ? this.#bytes : shallowBytes(item)))) return undefined;
    }
    return copy;
  }

  #collection(collection: Map<unknown, unknown> | Set<unknown>): object | undefined {
    const items = this.#sized(collection.size * PART_BYTES) ? this.#items([...collection]) : undefined;
    if (items === undefined) return undefined;
    return collection instanceof Map ? new Map(items as [unknown, unknown][]) : new Set(items);
  }

  /** Notes a size, and returns whether it is small. */
  #sized(bytes: number): boolean {
    this.#bytes = bytes;
    return bytes <= SMALL_BYTES_MAX;
  }
}

/** Without the content of an object. */
function shallowBytes(value: unknown): number {
  return typeof value === 'string' ? 1 + value.length : PART_BYTES;
}
