const PRIME = 0x0100_0193;

/** Mixes a word into a 32-bit hash. */
export function mix(hash: number, word: number): number {
  let mixed = Math.imul(hash ^ word, 0x9e37_79b1);
  mixed ^= mixed >>> 15;
  return Math.imul(mixed, 0x85eb_ca77) ^ (mixed >>> 13);
}

const scratch = new DataView(new ArrayBuffer(8));

/**
 * A 32-bit hash of a value's structure, equal for values that are `structurallyEqual`. The order of maps and sets does
 * not matter. Instances of other classes all have the same hash.
 */
export function structuralHash(value: unknown): number {
  switch (typeof value) {
    case 'string':
      return hashText(value);
    case 'number': {
      scratch.setFloat64(0, value);
      return mix(mix(1, scratch.getInt32(0)), scratch.getInt32(4));
    }
    case 'boolean':
      return value ? 0x5bd1_e995 : 0x1b87_3593;
    case 'bigint':
      return hashText(value.toString());
    case 'object':
      return value === null ? 0x2f0b_4c47 : hashObject(value);
    default:
      return 0x7ed5_5d16;
  }
}

function hashText(text: string): number {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), PRIME);
  return mix(hash, text.length);
}

function hashObject(value: object): number {
  if (Array.isArray(value)) {
    let hash = 17;
    for (const item of value) hash = mix(hash, structuralHash(item));
    return hash;
  }
  if (is(value, 'Uint8Array')) {
    let hash = 19;
    for (const byte of value) hash = Math.imul(hash ^ byte, PRIME);
    return hash;
  }
  if (is(value, 'Map')) {
    let hash = 23;
    for (const [key, item] of value) hash = (hash + mix(structuralHash(key), structuralHash(item))) | 0;
    return hash;
  }
  if (is(value, 'Set')) {
    let hash = 29;
    for (const item of value) hash = (hash + mix(31, structuralHash(item))) | 0;
    return hash;
  }
  if (!isPlain(value)) return 37;
  let hash = 41;
  for (const [key, item] of Object.entries(value)) hash = (hash + mix(hashText(key), structuralHash(item))) | 0;
  return hash;
}

/**
 * Whether two values have the same structure. Primitives are compared by `Object.is`; arrays, plain objects, bytes, and
 * maps and sets with primitive keys by content. Instances of other classes are equal only to themselves.
 */
export function structurallyEqual(left: unknown, right: unknown): boolean {
  if (Object.is(left, right)) return true;
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false;
  if (Array.isArray(left)) {
    return (
      Array.isArray(right) &&
      left.length === right.length &&
      left.every((item, at) => structurallyEqual(item, right[at]))
    );
  }
  if (is(left, 'Uint8Array')) {
    return is(right, 'Uint8Array') && left.length === right.length && left.every((byte, at) => byte === right[at]);
  }
  if (is(left, 'Map')) {
    if (!is(right, 'Map') || left.size !== right.size) return false;
    for (const [key, item] of left) if (!right.has(key) || !structurallyEqual(item, right.get(key))) return false;
    return true;
  }
  if (is(left, 'Set')) {
    if (!is(right, 'Set') || left.size !== right.size) return false;
    for (const item of left) if (!right.has(item)) return false;
    return true;
  }
  return isPlain(left) && isPlain(right) && haveEqualEntries(left, right);
}

function haveEqualEntries(left: object, right: object): boolean {
  const entries = Object.entries(left);
  const others = new Map<string, unknown>(Object.entries(right));
  if (entries.length !== others.size) return false;
  return entries.every(([key, item]) => others.has(key) && structurallyEqual(item, others.get(key)));
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

interface BuiltIns {
  readonly Uint8Array: Uint8Array;
  readonly Map: ReadonlyMap<unknown, unknown>;
  readonly Set: ReadonlySet<unknown>;
}

/** Unlike `instanceof`, it also holds for a value of another realm, such as a test's sandbox. */
function is<Name extends keyof BuiltIns>(value: object, name: Name): value is BuiltIns[Name] {
  return (value as { readonly [Symbol.toStringTag]?: unknown })[Symbol.toStringTag] === name;
}
