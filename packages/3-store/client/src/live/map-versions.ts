/** Up to this size, each version is a plain Map. Its copy costs about as much as receiving the change. */
const COPIED_SIZE_MAX = 1_000;

/** Changes by key; undefined stands for a delete. */
type Changes<V> = ReadonlyMap<string, V | undefined>;

/**
 * The versions of a map, none of which ever changes. Large ones share a base, and each has only its difference from it.
 * The base is renewed when that difference exceeds the root of its size, so a change copies about that many keys.
 */
export class MapVersions<V extends object> {
  latest: ReadonlyMap<string, V> = new Map();
  #layers: Layers<V> = { base: this.latest, changed: new Map(), added: new Map() };

  /** Makes the next version. Its order is that of a Map to which the changes were applied. */
  apply(changes: Changes<V>): ReadonlyMap<string, V> {
    const { base } = this.#layers;
    const difference = this.#layers.changed.size + this.#layers.added.size + changes.size;
    if (base.size > COPIED_SIZE_MAX && difference < 2 * Math.sqrt(base.size)) {
      this.#layers = withChanges(this.#layers, changes);
      return (this.latest = layeredMap(this.#layers));
    }
    const copy = new Map(this.latest);
    for (const [key, value] of changes) {
      if (value === undefined) copy.delete(key);
      else copy.set(key, value);
    }
    this.#layers = { base: copy, changed: new Map(), added: new Map() };
    return (this.latest = copy);
  }
}

interface Layers<V> {
  readonly base: ReadonlyMap<string, V>;
  /** Keys of the base that were replaced or deleted. */
  readonly changed: Changes<V>;
  /** Keys that follow those of the base: new ones, and those that were deleted and written again. */
  readonly added: ReadonlyMap<string, V>;
}

function withChanges<V>(layers: Layers<V>, changes: Changes<V>): Layers<V> {
  const [changed, added] = [new Map(layers.changed), new Map(layers.added)];
  const next = { base: layers.base, changed, added };
  for (const [key, value] of changes) {
    if (valueInBase(next, key) !== undefined) changed.set(key, value);
    else if (value === undefined) added.delete(key);
    else added.set(key, value);
  }
  return next;
}

function valueInBase<V>({ base, changed }: Layers<V>, key: string): V | undefined {
  return changed.has(key) ? changed.get(key) : base.get(key);
}

/**
 * Passes `instanceof Map`, but is not a subclass: MobX refuses those, and `structuredClone` would silently copy one as
 * empty, whereas it refuses this. It is frozen, so that Vue and Immer leave it as it is.
 */
function layeredMap<V>(layers: Layers<V>): ReadonlyMap<string, V> {
  const { base, changed, added } = layers;
  const get = (key: string): V | undefined => added.get(key) ?? valueInBase(layers, key);
  function* each<T>(itemOf: (key: string, value: V) => T): Generator<T, undefined> {
    for (const [key, old] of base) {
      const value = changed.has(key) ? changed.get(key) : old;
      if (value !== undefined) yield itemOf(key, value);
    }
    for (const [key, value] of added) yield itemOf(key, value);
  }
  const entries = (): MapIterator<[string, V]> => each((key, value) => [key, value]);
  let size = base.size + added.size;
  for (const value of changed.values()) if (value === undefined) size--;
  const map: ReadonlyMap<string, V> = {
    size,
    get,
    has: (key) => get(key) !== undefined,
    entries,
    keys: () => each((key) => key),
    values: () => each((_, value) => value),
    forEach(visit, receiver) {
      for (const [key, value] of entries()) visit.call(receiver, value, key, map);
    },
    [Symbol.iterator]: entries,
  };
  // `console.log` looks for this method on Node and Deno.
  Object.defineProperty(map, Symbol.for('nodejs.util.inspect.custom'), { value: () => new Map(map) });
  return Object.freeze(Object.setPrototypeOf(map, Map.prototype) as typeof map);
}
