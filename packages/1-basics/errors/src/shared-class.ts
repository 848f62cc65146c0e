/**
 * Lets `instanceof` accept the instances of every copy of a class. A program has two copies if one of its modules
 * imports Flotilla and another requires it. Subclasses keep the ordinary rule.
 */
export function shareAmongCopies(shared: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`flotilla.${name}`);
  Object.defineProperty(shared.prototype, brand, { value: true });
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: object, value: unknown): boolean {
      return this === shared ? brand in Object(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
