/**
 * Keeps Vue from wrapping the instances of a class in a Proxy, through which private fields cannot be read. Vue leaves
 * objects alone that have a tag of their own, as it does the host's. Svelte and MobX wrap no instances of classes.
 */
export function keepFromProxies(opaque: { readonly prototype: object }, tag: string): void {
  Object.defineProperty(opaque.prototype, Symbol.toStringTag, { value: tag, configurable: true });
}
