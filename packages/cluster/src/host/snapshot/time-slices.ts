import type { BackgroundPace } from './background-pace.js';

/** The time that a reader should need for one slice, in ms. */
const SLICE_MS = 1;
const SLICE_BYTES_MIN = 4_096;
const SLICE_BYTES_MAX = 1024 * 1024;

/**
 * Cuts pieces into slices that their reader handles in about a millisecond, and lets the event loop run in between. No
 * fixed size would do: small records in code that is not optimised yet cost a hundred times more per byte.
 */
export async function* timeSlices(
  pieces: AsyncIterable<Uint8Array>,
  pace: BackgroundPace,
): AsyncGenerator<Uint8Array, void, undefined> {
  let bytes = SLICE_BYTES_MIN;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const slice = piece.subarray(at, at + bytes);
      at += slice.length;
      const endStep = pace.begin();
      yield slice;
      const blockedMs = await endStep();
      if (blockedMs > SLICE_MS) bytes = Math.max(SLICE_BYTES_MIN, bytes / 2);
      else if (blockedMs < SLICE_MS / 2 && slice.length === bytes) bytes = Math.min(SLICE_BYTES_MAX, 2 * bytes);
    }
  }
}
