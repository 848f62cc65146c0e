/** Up to this many bytes, a loop is faster than `set`, and needs no view. */
const SHORT_COPY_MAX = 32;

/** Copies `length` bytes from `source` at `start` to `target` at `at`. The caller checks both ranges. */
export function copyRange(source: Uint8Array, start: number, length: number, target: Uint8Array, at: number): void {
  if (length <= SHORT_COPY_MAX) for (let i = 0; i < length; i++) target[at + i] = source[start + i] as number;
  else target.set(length === source.length ? source : source.subarray(start, start + length), at);
}
