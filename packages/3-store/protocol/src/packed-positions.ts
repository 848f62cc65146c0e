// The positions of a cursor in few bits. Groups mostly follow each other, and their revisions are alike.
import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import { MERGED_GROUPS_MAX } from './merged-read.js';

/** The position of a scan or watch in one group. */
export interface GroupPosition {
  readonly group: number;
  /** For a scan, the revision that it reads at. For a watch, the last revision that was delivered completely. */
  readonly revision: number;
}

/*
 * After the count and a byte with the order come the positions, as bits. Each has the gap to the group before, unless
 * the order's highest bit says that there are no gaps. Then it has the difference to the revision before, as a sign and
 * a size. The size 0 has no sign, and is followed by how many further positions repeat the revision, if there are no
 * gaps. All numbers are Exp-Golomb codes: sizes of the given order, the others of order 0.
 */
const NO_GAPS = 128;

function code(value: number, order: number = 0): string {
  const digits = (value < 2 ** 52 ? value + 2 ** order : BigInt(value) + BigInt(2 ** order)).toString(2);
  return '0'.repeat(digits.length - order - 1) + digits;
}

function bitsOf(positions: readonly GroupPosition[], order: number, hasGaps: boolean): string {
  let bits = '';
  for (let at = 0; at < positions.length; at++) {
    const { group, revision } = positions[at] as GroupPosition;
    const before = positions[at - 1] ?? { group: 0, revision: 0 };
    if (hasGaps) bits += code(group - before.group - 1);
    bits += code(Math.abs(revision - before.revision), order);
    if (revision !== before.revision) bits += revision < before.revision ? '1' : '0';
    else if (!hasGaps) {
      const first = at;
      while (positions[at + 1]?.revision === revision) at++;
      bits += code(at - first);
    }
  }
  return bits;
}

/** @param positions Ascending by group */
export function writePackedPositions(writer: ByteWriter, positions: readonly GroupPosition[]): void {
  const hasGaps = positions.some(({ group }, at) => group !== at + 1);
  const sizes = positions.map(({ revision }, at) => Math.abs(revision - (positions[at - 1]?.revision ?? revision)));
  // The best order is near the logarithm of a typical size. Above 52, the sums in `code` would be rounded.
  const order = Math.min(52, Math.floor(Math.log2(1 + (sizes.sort((a, b) => a - b)[sizes.length >> 1] ?? 0))));
  const bits = bitsOf(positions, order, hasGaps);
  writer.varint(positions.length);
  writer.u8(hasGaps ? order : order | NO_GAPS);
  for (let at = 0; at < bits.length; at += 8) writer.u8(parseInt(bits.slice(at, at + 8).padEnd(8, '0'), 2));
}

/** @throws MalformedBytes */
export function readPackedPositions(reader: ByteReader): GroupPosition[] {
  const count = reader.varint();
  const form = reader.u8();
  let [byte, left] = [0, 0];
  const bit = (): number => {
    if (left === 0) [byte, left] = [reader.u8(), 8];
    return (byte >> --left) & 1;
  };
  const number = (order: number = 0): number => {
    let digits = order;
    while (bit() === 0) digits++;
    let value = 0;
    for (let at = 0; at < digits; at++) value = 2 * value + bit();
    return value + (2 ** digits - 2 ** order);
  };
  const positions: GroupPosition[] = [];
  for (let group = 0, revision = 0, repeats = 0; positions.length < count;) {
    group += form & NO_GAPS ? 1 : 1 + number();
    if (repeats-- <= 0) {
      const size = number(form & ~NO_GAPS);
      if (size > 0) revision += bit() === 1 ? -size : size;
      else if (form & NO_GAPS) repeats = number();
    }
    const isValid = revision >= 0 && Number.isSafeInteger(revision) && Number.isSafeInteger(group);
    if (!isValid || positions.push({ group, revision }) > MERGED_GROUPS_MAX) reader.fail('invalid positions');
  }
  return positions;
}
