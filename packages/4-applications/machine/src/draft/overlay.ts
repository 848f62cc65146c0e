/** What an overlay needs of its draft. */
export interface OverlayHost {
  /** What user code gets in place of a part of the state. */
  handOut(part: unknown): unknown;
  /** Ends the run, because user code does what no overlay imitates. It runs again on a plain copy. */
  needPlainCopy(): never;
}

/** The traps that all overlays share. None of them may reach the base. */
export function refusingTraps(host: OverlayHost): ProxyHandler<object> {
  const refuse = (): never => host.needPlainCopy();
  return {
    set: refuse,
    deleteProperty: refuse,
    defineProperty: refuse,
    preventExtensions: refuse,
    setPrototypeOf: refuse,
  };
}

/** The descriptor of an ordinary field or item. */
export function ordinaryProperty(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true };
}

export type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Replacements for built-in methods, by their names. Each gets an overlay and its proxy before the arguments. */
export type Imitations<Overlay> = Readonly<
  Record<string, (overlay: Overlay, proxy: object, ...args: never[]) => unknown>
>;

/**
 * Returns a function that finds the imitation of a built-in method. It gives undefined if there is none.
 * An imitation that is called on another object than the proxy calls the built-in method.
 */
export function imitator<Overlay>(
  imitations: Imitations<Overlay>,
  overlay: Overlay,
  proxy: object,
): (builtIn: Method) => Method | undefined {
  const methods = new Map<Method, Method>();
  return (builtIn) => {
    const known = methods.get(builtIn);
    if (known !== undefined || !Object.hasOwn(imitations, builtIn.name)) return known;
    const imitation = imitations[builtIn.name] as (overlay: Overlay, proxy: object, ...args: unknown[]) => unknown;
    const method: Method = function (...args) {
      return this === proxy ? imitation(overlay, proxy, ...args) : builtIn.apply(this, args);
    };
    methods.set(builtIn, method);
    return method;
  };
}

/** Like a built-in iterator, the result can be continued after a loop has left it. */
export function resumable(items: Generator<unknown, void, undefined>): Iterable<unknown> {
  return Object.defineProperty(items, 'return', { value: undefined });
}
