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
