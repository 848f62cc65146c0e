// A delta builds new bytes from earlier ones, by copies and insertions as in VCDIFF (RFC 3284). The libraries for that
// try many matches at each place, which takes seconds for repetitive data. This tries one, so its time is linear.
import { type ByteReader, ByteWriter, decode } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { COMMAND_ANSWER_BYTES_MAX } from '@flotilla/protocol/internal';

/** A match must cover a whole block of the earlier bytes to be found. */
const BLOCK_BYTES = 16;
const HASH_FACTOR = 0x9e37_79b1;
/** An outcome has one byte before its value. */
const RESULT_BYTES_MAX = COMMAND_ANSWER_BYTES_MAX + 1;
const NOT_A_DELTA = /* @__PURE__ */ malformed('a delta');

/** Bytes, or the code units of a text. */
type Units = Uint8Array | Uint16Array;

/** So many units of the later sequence, from `at` on, equal those of the earlier one from `from` on. */
export interface Match {
  readonly at: number;
  readonly from: number;
  readonly length: number;
}

/** A sequence of steps. Each has bytes to insert, and then the offset and the length of a copy. */
export function deltaBetween(earlier: Uint8Array, later: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  let done = 0;
  for (const { at, from, length } of matchesBetween(earlier, later)) {
    writeStep(writer, later.subarray(done, at), from, length);
    done = at + length;
  }
  if (done < later.length) writeStep(writer, later.subarray(done), 0, 0);
  return writer.take();
}

/** In the order of the later sequence, and without overlaps there. */
export function matchesBetween(earlier: Units, later: Units): Match[] {
  const matches = [];
  const findBlock = blockFinder(earlier);
  /** Where the last copy ended, in each. */
  let [copied, done] = [0, 0];
  for (let at = 0; at + BLOCK_BYTES <= later.length;) {
    // Most changes leave what follows in its place.
    let from: number | undefined = copied + at - done;
    if (!isSameBlock(earlier, from, later, at)) from = findBlock(later, at);
    if (from === undefined) {
      at++;
      continue;
    }
    while (at > done && from > 0 && earlier[from - 1] === later[at - 1]) [from, at] = [from - 1, at - 1];
    let length = BLOCK_BYTES;
    while (at + length < later.length && earlier[from + length] === later[at + length]) length++;
    matches.push({ at, from, length });
    copied = from + length;
    at = done = at + length;
  }
  return matches;
}

function writeStep(writer: ByteWriter, inserted: Uint8Array, from: number, length: number): void {
  writer.bytes(inserted);
  writer.varint(from);
  writer.varint(length);
}

/**
 * Makes the function that gives the offset of an equal block. Of several, it knows the first, which matches longest.
 */
function blockFinder(earlier: Units): (later: Units, at: number) => number | undefined {
  const blocks = Math.floor(earlier.length / BLOCK_BYTES);
  const bits = 33 - Math.clz32(blocks);
  const offsets = new Uint32Array(2 ** bits);
  const slotOf = (bytes: Units, at: number): number => {
    let hash = 0;
    for (let each = at; each < at + BLOCK_BYTES; each++) hash = Math.imul(hash + (bytes[each] as number), HASH_FACTOR);
    return hash >>> (32 - bits);
  };
  for (let block = blocks - 1; block >= 0; block--) offsets[slotOf(earlier, block * BLOCK_BYTES)] = block * BLOCK_BYTES;
  return (later, at) => {
    const from = offsets[slotOf(later, at)] as number;
    return isSameBlock(earlier, from, later, at) ? from : undefined;
  };
}

function isSameBlock(earlier: Units, from: number, later: Units, at: number): boolean {
  for (let each = 0; each < BLOCK_BYTES; each++) if (earlier[from + each] !== later[at + each]) return false;
  return true;
}

/** @throws {FlotillaError} MalformedFrame */
export function applyDelta(earlier: Uint8Array, delta: Uint8Array): Uint8Array {
  return decode({ read: (reader) => readSteps(reader, earlier) }, delta, NOT_A_DELTA);
}

function readSteps(reader: ByteReader, earlier: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  while (reader.remaining > 0) {
    writer.raw(reader.bytes());
    const [from, length] = [reader.varint(), reader.varint()];
    if (from + length > earlier.length || writer.length + length > RESULT_BYTES_MAX) reader.fail('a copy is too long');
    writer.raw(earlier, from, length);
  }
  return writer.take();
}
