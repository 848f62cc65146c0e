import { toHex } from '@flotilla/bytes/internal';
import { Prng } from '@flotilla/runtime/virtual';

/** The clocks and random numbers of the platform, which differ between replicas. */
interface Platform {
  readonly Date: DateConstructor;
  readonly performance?: object;
  readonly crypto?: object;
}

const platform: Platform = globalThis;

/**
 * Runs synchronous code of the user, and reports each clock and source of random numbers that it reads. Comparing
 * replicas would not do: in one process, they often read the same millisecond. The globals are put back afterwards.
 */
export function watchingOutsideReads<T>(code: () => T, onRead: (source: string) => void): T {
  const watched = (owner: object | undefined, name: string, source: string): (() => void) => {
    const original: unknown = owner && Reflect.get(owner, name);
    if (owner === undefined || typeof original !== 'function') return () => undefined;
    return replace(owner, name, (...args: unknown[]): unknown => {
      onRead(source);
      return Reflect.apply(original, owner, args);
    });
  };
  const real = platform.Date;
  const now = (source: string): number => {
    onRead(source);
    return real.now();
  };
  return undoingAfter(code, [
    replace(platform, 'Date', dateWithClock(real, now)),
    watched(Math, 'random', 'Math.random()'),
    watched(platform.performance, 'now', 'performance.now()'),
    watched(platform.crypto, 'randomUUID', 'crypto.randomUUID()'),
    watched(platform.crypto, 'getRandomValues', 'crypto.getRandomValues()'),
  ]);
}

const LOCAL_TIME_METHODS = [
  ...['FullYear', 'Month', 'Date', 'Hours'].flatMap((unit) => [`get${unit}`, `set${unit}`]),
  'getDay',
  'getTimezoneOffset',
  'toDateString',
  'toTimeString',
];

/**
 * Runs synchronous code of the user with a given time and seeded random numbers, so that a seed repeats its run. The
 * globals are put back afterwards.
 *
 * @param onLocalTime Called for each method of Date that reads the time zone
 */
export function withSeededOutside<T>(
  { now, seed }: { readonly now: number; readonly seed: number },
  code: () => T,
  onLocalTime?: (method: string) => void,
): T {
  const prng = new Prng(seed);
  const uuid = (): string => toHex(prng.bytes(15)).replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
  const fill = (view: ArrayBufferView): ArrayBufferView => {
    new Uint8Array(view.buffer, view.byteOffset, view.byteLength).set(prng.bytes(view.byteLength));
    return view;
  };
  return undoingAfter(code, [
    ...(onLocalTime === undefined ? [] : LOCAL_TIME_METHODS.map((name) => watchDateMethod(name, onLocalTime))),
    replace(
      platform,
      'Date',
      dateWithClock(platform.Date, () => now),
    ),
    replace(Math, 'random', () => prng.float()),
    replace(platform.performance ?? {}, 'now', () => now),
    replace(platform.crypto ?? {}, 'randomUUID', uuid),
    replace(platform.crypto ?? {}, 'getRandomValues', fill),
  ]);
}

function watchDateMethod(name: string, onCall: (method: string) => void): () => void {
  const original = Reflect.get(Date.prototype, name) as (...args: unknown[]) => unknown;
  return replace(Date.prototype, name, function watched(this: Date, ...args: unknown[]): unknown {
    onCall(`${name}()`);
    return original.apply(this, args);
  });
}

function undoingAfter<T>(code: () => T, undo: readonly (() => void)[]): T {
  try {
    return code();
  } finally {
    for (const putBack of undo) putBack();
  }
}

/** The real `Date` stays as it is: test runners keep it, and read it when the user's code calls `console.log`. */
function dateWithClock(real: DateConstructor, now: (source: string) => number): DateConstructor {
  return new Proxy(real, {
    get: (target, name): unknown => (name === 'now' ? () => now('Date.now()') : Reflect.get(target, name)),
    apply: () => new real(now('Date()')).toString(),
    construct: (target, args, subclass): object =>
      Reflect.construct(target, args.length === 0 ? [now('new Date()')] : args, subclass) as object,
  });
}

/** Returns a function that undoes the replacement. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () =>
    before === undefined ? Reflect.deleteProperty(owner, name) : Reflect.defineProperty(owner, name, before);
}
