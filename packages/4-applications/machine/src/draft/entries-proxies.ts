// Proxies that make an overlay look like the object, Map or Set that it stands for.
import type { EntriesOverlay, Entry, Reader } from './entries-overlay.js';
import {
  type Imitations,
  imitator,
  type Method,
  ordinaryProperty,
  type OverlayHost,
  refusingTraps,
  resumable,
} from './overlay.js';

type Compute = (key: unknown) => unknown;

export function objectProxy(overlay: EntriesOverlay, host: OverlayHost): object {
  const proxy: object = new Proxy(overlay.base, {
    ...refusingTraps(host),
    get: (_, name, receiver): unknown =>
      overlay.has(name) ? overlay.get(name) : Reflect.get(Object.prototype, name, receiver),
    has: (_, name) => overlay.has(name) || name in Object.prototype,
    set(_, name, value, receiver) {
      if (typeof name === 'symbol' || name === '__proto__' || receiver !== proxy) host.needPlainCopy();
      overlay.set(name, value);
      return true;
    },
    deleteProperty(_, name) {
      overlay.delete(name);
      return true;
    },
    ownKeys() {
      const names = [...overlay.keys()] as string[];
      // An object lists integer keys first, whenever they were added.
      return overlay.added.size === 0 ? names : Object.keys(Object.fromEntries(names.map((name) => [name, true])));
    },
    getOwnPropertyDescriptor: (_, name) => (overlay.has(name) ? ordinaryProperty(overlay.get(name)) : undefined),
  });
  return proxy;
}

/** The proxy of a Map or a Set. */
export function collectionProxy(overlay: EntriesOverlay, host: OverlayHost): object {
  const proxy: object = new Proxy(overlay.base, {
    ...refusingTraps(host),
    get(base, name): unknown {
      if (name === 'size') return overlay.size;
      const original: unknown = Reflect.get(base, name);
      if (typeof original !== 'function' || name in Object.prototype) return original;
      return methodFor(original as Method) ?? host.needPlainCopy();
    },
  });
  const methodFor = imitator(COLLECTION_METHODS, overlay, proxy);
  return proxy;
}

/**
 * The methods of both Map and Set. The proxy offers only those that its base has on this runtime. `Symbol.iterator` is
 * the method `entries` of a Map, and `values` of a Set.
 */
const COLLECTION_METHODS: Imitations<EntriesOverlay> = {
  has: (overlay, _, key: unknown) => overlay.has(key),
  get: (overlay, _, key: unknown) => overlay.get(key),
  set,
  add: (overlay, proxy, key: unknown) => set(overlay, proxy, key, undefined),
  getOrInsert: (overlay, _, key: unknown, value: unknown) => getOrInsert(overlay, key, () => value),
  getOrInsertComputed: (overlay, _, key: unknown, compute: Compute) => getOrInsert(overlay, key, compute),
  delete: (overlay, _, key: unknown) => overlay.delete(key),
  clear(overlay) {
    for (const key of overlay.keys()) overlay.delete(key);
  },
  forEach(overlay, proxy, visit: (value: unknown, key: unknown, collection: object) => void, self: unknown) {
    for (const [key, value] of entries(overlay) as Iterable<Entry>) visit.call(self, value, key, proxy);
  },
  keys: (overlay) => resumable(overlay.items((key) => key)),
  values: (overlay) => resumable(overlay.items(valueReader(overlay))),
  entries,
};

function entries(overlay: EntriesOverlay): Iterable<unknown> {
  const valueOf = valueReader(overlay);
  return resumable(overlay.items((key, stored) => [key, valueOf(key, stored)]));
}

function valueReader(overlay: EntriesOverlay): Reader {
  return overlay.base instanceof Set ? (key) => key : overlay.scanner();
}

function set(overlay: EntriesOverlay, proxy: object, key: unknown, value: unknown): object {
  overlay.set(key, value);
  return proxy;
}

function getOrInsert(overlay: EntriesOverlay, key: unknown, compute: Compute): unknown {
  if (!overlay.has(key)) overlay.set(key, compute(key));
  return overlay.get(key);
}
