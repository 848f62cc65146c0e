/** A map of limited size. When it is full, the entries that were set first are evicted. */
export class BoundedCache<K, V> {
  readonly #entries = new Map<K, V>();
  readonly #sizeMax: number;
  readonly #sizeOf: (key: K, value: V) => number;
  #size = 0;

  /** @param sizeOf Must not change while the entry is cached. Default: each entry counts as 1 */
  constructor(sizeMax: number, sizeOf: (key: K, value: V) => number = () => 1) {
    this.#sizeMax = sizeMax;
    this.#sizeOf = sizeOf;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  /** Makes this the newest entry. One that is larger than the whole cache is not kept. */
  set(key: K, value: V): void {
    this.delete(key);
    this.#entries.set(key, value);
    this.#size += this.#sizeOf(key, value);
    while (this.#size > this.#sizeMax) this.delete(this.#entries.keys().next().value as K);
  }

  delete(key: K): void {
    const value = this.#entries.get(key);
    if (this.#entries.delete(key)) this.#size -= this.#sizeOf(key, value as V);
  }

  clear(): void {
    this.#entries.clear();
    this.#size = 0;
  }
}
