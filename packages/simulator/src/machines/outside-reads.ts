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
  const undo = [
    replace(platform, 'Date', watchedDate(platform.Date, onRead)),
    watched(Math, 'random', 'Math.random()'),
    watched(platform.performance, 'now', 'performance.now()'),
    watched(platform.crypto, 'randomUUID', 'crypto.randomUUID()'),
    watched(platform.crypto, 'getRandomValues', 'crypto.getRandomValues()'),
  ];
  try {
    return code();
  } finally {
    for (const putBack of undo) putBack();
  }
}

/** The real `Date` stays as it is: test runners keep it, and read it when the user's code calls `console.log`. */
function watchedDate(real: DateConstructor, onRead: (source: string) => void): DateConstructor {
  const now = (): number => {
    onRead('Date.now()');
    return real.now();
  };
  return new Proxy(real, {
    get: (target, name): unknown => (name === 'now' ? now : Reflect.get(target, name)),
    apply: () => {
      onRead('Date()');
      return real();
    },
    construct: (target, args, subclass): object => {
      if (args.length === 0) onRead('new Date()');
      return Reflect.construct(target, args, subclass) as object;
    },
  });
}

/** Returns a function that undoes the replacement. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () =>
    before === undefined ? Reflect.deleteProperty(owner, name) : Reflect.defineProperty(owner, name, before);
}
