import { ARRAY_METHODS } from './array-methods.js';
import type { ItemsOverlay } from './items-overlay.js';
import { imitator, type Method, ordinaryProperty, type OverlayHost, refusingTraps } from './overlay.js';

/** Makes an overlay look like an array. One with holes or named fields needs a plain copy. */
export function arrayProxy(overlay: ItemsOverlay, host: OverlayHost): object {
  const proxy: object = new Proxy<object>(overlay.base, {
    ...refusingTraps(host),
    get(_, name, receiver): unknown {
      if (name === 'length') return overlay.length;
      const index = indexOf(name);
      if (index < overlay.length) return overlay.get(index);
      const inherited: unknown = Reflect.get(Array.prototype, name, receiver);
      return typeof inherited === 'function' ? (methodFor(inherited as Method) ?? inherited) : inherited;
    },
    has: (_, name) => indexOf(name) < overlay.length || name in Array.prototype,
    set(_, name, value: unknown, receiver) {
      const index = indexOf(name === 'length' ? String(value) : name);
      if (index > overlay.length || receiver !== proxy) host.needPlainCopy();
      if (name === 'length') overlay.splice(index, overlay.length - index, []);
      else overlay.set(index, value);
      return true;
    },
    ownKeys: () => [...Array.from({ length: overlay.length }, (_, index) => String(index)), 'length'],
    getOwnPropertyDescriptor(_, name) {
      if (name === 'length') return { value: overlay.length, writable: true };
      return indexOf(name) < overlay.length ? ordinaryProperty(overlay.get(indexOf(name))) : undefined;
    },
  });
  const methodFor = imitator(ARRAY_METHODS, overlay, proxy);
  return proxy;
}

/** Infinity if the name is not an index. */
function indexOf(name: string | symbol): number {
  if (typeof name === 'symbol') return Infinity;
  const index = Number(name) >>> 0;
  return String(index) === name ? index : Infinity;
}
