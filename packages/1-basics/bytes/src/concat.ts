/**
 * Joins arrays in new memory, cut or padded with zeros to `length`. The function of `uint8arrays` returns other bytes
 * if the global ArrayBuffer is not Node's own, as under jsdom.
 */
export function concat(
  arrays: readonly Uint8Array[],
  length: number = arrays.reduce((sum, array) => sum + array.length, 0),
): Uint8Array<ArrayBuffer> {
  const joined = new Uint8Array(length);
  let at = 0;
  for (const array of arrays) {
    const part = array.length > length - at ? array.subarray(0, length - at) : array;
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}
