/** Whether two outputs of a schema have the same content, in the same order. They must not contain themselves. */
export function isDeepEqual(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false;
  const [parts, otherParts] = [partsOf(one), partsOf(other)];
  return parts.length === otherParts.length && parts.every((part, at) => isDeepEqual(part, otherParts[at]));
}

function partsOf(value: object): unknown[] {
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)];
  // A Date or a URL has no fields.
  const { toJSON } = value as { readonly toJSON?: unknown };
  return typeof toJSON === 'function' ? [toJSON.call(value)] : Object.entries(value);
}
