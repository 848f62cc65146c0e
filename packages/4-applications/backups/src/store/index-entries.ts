import { type Codec, decode, encode, equals } from '@flotilla/bytes/internal';
import { damagedObject } from '../format/backup-errors.js';
import type { IndexContent } from '../format/index-format.js';
import { parseIndexName } from '../format/object-names.js';
import type { Series } from './series.js';

/** An index that the newest one builds on, or the newest one itself. */
interface Ancestor {
  readonly name: string;
  readonly keys: ReadonlySet<string>;
  /** The bytes of its keys and values. */
  readonly size: number;
}

/** The entries of an index together with those of its ancestors, and the changes since. Values stay encoded. */
export class IndexEntries {
  readonly #values = new Map<string, Uint8Array>();
  /** The oldest first. */
  readonly #ancestors: Ancestor[] = [];
  #changed = new Set<string>();

  /** @throws {FlotillaError} as `Series.readIndex` does */
  static async read(
    series: Series,
    name: string,
    signal: AbortSignal,
  ): Promise<{ readonly entries: IndexEntries; readonly newest: IndexContent }> {
    const newest = await series.readIndex(name, signal);
    const chain = [newest];
    for (let child = newest; child.parent !== undefined; chain.push(child)) {
      if (parseIndexName(child.parent) === undefined || child.parent >= child.name)
        throw damagedObject(series.place.store.name, series.indexPath(child.name), 'it names no earlier index');
      child = await series.readIndex(child.parent, signal);
    }
    const entries = new IndexEntries();
    for (const content of chain.toReversed()) {
      for (const [key, value] of content.entries) {
        if (value === undefined) entries.#values.delete(key);
        else entries.#values.set(key, value);
      }
      const keys = new Set(content.entries.keys());
      entries.#ancestors.push({ name: content.name, keys, size: entries.#sizeOf(keys) });
    }
    return { entries, newest };
  }

  /** The names of the indexes that a reader needs. The last one is the newest. */
  get indexes(): string[] {
    return this.#ancestors.map(({ name }) => name);
  }

  get<T>(key: string, codec: Codec<T>): T | undefined {
    const value = this.#values.get(key);
    return value && decode(codec, value);
  }

  set<T>(key: string, codec: Codec<T>, value: NoInfer<T>): void {
    const [earlier, bytes] = [this.#values.get(key), encode(codec, value)];
    if (earlier !== undefined && equals(earlier, bytes)) return;
    this.#values.set(key, bytes);
    this.#changed.add(key);
  }

  /** Returns whether the entry existed. */
  delete(key: string): boolean {
    if (!this.#values.delete(key)) return false;
    this.#changed.add(key);
    return true;
  }

  /** By prefix, up to and with the first slash: the rest of each key, in ascending order. */
  keysByPrefix(kinds: string): Map<string, string[]> {
    const found = new Map<string, string[]>();
    for (const key of this.#values.keys()) {
      if (!kinds.includes(key.charAt(0))) continue;
      const prefix = key.slice(0, key.indexOf('/') + 1);
      const keys = found.get(prefix) ?? [];
      found.set(prefix, keys);
      keys.push(key.slice(prefix.length));
    }
    for (const keys of found.values()) keys.sort();
    return found;
  }

  /**
   * Makes the changes the content of the next index. It also takes the entries of ancestors that are not much larger,
   * as the levels of an LSM tree merge (O'Neil et al., 1996). So each ancestor is more than twice as large as its
   * child, a reader needs few of them, and an entry is uploaded only a logarithmic number of times.
   */
  takeChanges(name: string): Pick<IndexContent, 'parent' | 'entries'> {
    const keys = this.#changed;
    this.#changed = new Set();
    let size = this.#sizeOf(keys);
    for (let top = this.#ancestors.at(-1); top !== undefined && top.size <= 2 * size; top = this.#ancestors.at(-1)) {
      for (const key of top.keys) keys.add(key);
      this.#ancestors.pop();
      size = this.#sizeOf(keys);
    }
    const parent = this.#ancestors.at(-1)?.name;
    if (parent === undefined) for (const key of keys) if (!this.#values.has(key)) keys.delete(key);
    this.#ancestors.push({ name, keys, size });
    return { parent, entries: new Map([...keys].map((key) => [key, this.#values.get(key)])) };
  }

  #sizeOf(keys: ReadonlySet<string>): number {
    let size = 0;
    for (const key of keys) size += key.length + (this.#values.get(key)?.length ?? 0);
    return size;
  }
}
