/** A closing brace would end the hash tag, and the name. Both characters are percent-encoded. */
const ESCAPES: Readonly<Record<number, readonly number[]>> = { 0x25: [0x25, 0x32, 0x35], 0x7d: [0x25, 0x37, 0x44] };

/** The name of a lock or election as it stands in the keys of its queue, after `{lock/` or `{elect/`. */
export function escapedLockName(name: Uint8Array): Uint8Array {
  return Uint8Array.from([...name].flatMap((byte) => ESCAPES[byte] ?? byte));
}
