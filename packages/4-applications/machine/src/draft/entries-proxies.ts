// Proxies that make an overlay look like the object, Map or Set that it stands for.
import type { EntriesOverlay } from './entries-overlay.js';
import { ordinaryProperty, type OverlayHost, refusingTraps } from './overlay.js';

type Methods = Readonly<Record<PropertyKey, unknown>>;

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
      return methods[name] ?? host.needPlainCopy();
    },
  });
  const methods = methodsOf(overlay, proxy);
  return proxy;
}

/** The methods of both Map and Set. The proxy offers only those that its base has on this runtime. */
function methodsOf(overlay: EntriesOverlay, proxy: object): Methods {
  const isSet = overlay.base instanceof Set;
  const valueOf = (key: unknown): unknown => (isSet ? key : overlay.get(key));
  const values = (): Iterable<unknown> => iteratorOf(overlay, valueOf);
  const entries = (): Iterable<unknown> => iteratorOf(overlay, (key) => [key, valueOf(key)]);
  const set = (key: unknown, value: unknown): object => {
    overlay.set(key, value);
    return proxy;
  };
  const getOrInsertComputed = (key: unknown, compute: (key: unknown) => unknown): unknown => {
    if (!overlay.has(key)) overlay.set(key, compute(key));
    return overlay.get(key);
  };
  return {
    has: (key: unknown) => overlay.has(key),
    get: valueOf,
    set,
    add: (key: unknown) => set(key, undefined),
    getOrInsert: (key: unknown, value: unknown) => getOrInsertComputed(key, () => value),
    getOrInsertComputed,
    delete: (key: unknown) => overlay.delete(key),
    clear() {
      for (const key of overlay.keys()) overlay.delete(key);
    },
    forEach(visit: (value: unknown, key: unknown, collection: object) => void, thisArgument?: unknown) {
      for (const key of overlay.keys()) visit.call(thisArgument, valueOf(key), key, proxy);
    },
    keys: () => iteratorOf(overlay, (key) => key),
    values,
    entries,
    [Symbol.iterator]: isSet ? values : entries,
  };
}

/** Like the iterator of a Map, it can be continued after a loop has left it. */
function iteratorOf(overlay: EntriesOverlay, itemOf: (key: unknown) => unknown): Iterable<unknown> {
  return Object.defineProperty(itemsOf(overlay, itemOf), 'return', { value: undefined });
}

function* itemsOf(overlay: EntriesOverlay, itemOf: (key: unknown) => unknown): Generator<unknown, void, undefined> {
  for (const key of overlay.keys()) yield itemOf(key);
}
