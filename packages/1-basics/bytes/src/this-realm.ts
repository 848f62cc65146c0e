/**
 * The same memory as an instance of the global Uint8Array, which libraries test for. In a sandbox such as Jest's or
 * jsdom's, the bytes that the host creates are instances of another class.
 */
export function inThisRealm(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, byteLength } = bytes;
  return bytes instanceof Uint8Array ? bytes : new Uint8Array(buffer, byteOffset, byteLength);
}
