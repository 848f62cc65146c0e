// UTF-8 has no bytes for half of a surrogate pair, as `slice` leaves of an emoji. WTF-8 gives it the three bytes of its
// number (Sapin, "The WTF-8 encoding").
import { concat, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';

/** With the flag `u`, the halves of a whole pair do not match. */
const HALF_PAIR = /(\p{Surrogate})/u;
const FIRST_BYTE = 0xed;
/** A smaller second byte belongs to a character below the surrogates. */
const SECOND_BYTE_MIN = 0xa0;

export function wtf8Encode(text: string): Uint8Array {
  return concat(
    text.split(HALF_PAIR).map((part, at) => {
      if (at % 2 === 0) return utf8Encode(part);
      const code = part.charCodeAt(0);
      return Uint8Array.of(FIRST_BYTE, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f));
    }),
  );
}

/** Throws if the bytes between the halves are not UTF-8. */
export function wtf8Decode(bytes: Uint8Array): string {
  let [text, from] = ['', 0];
  for (let at = 0; (at = bytes.indexOf(FIRST_BYTE, at)) >= 0; at += 3) {
    const [second = 0, third = 0] = bytes.subarray(at + 1, at + 3);
    if (second < SECOND_BYTE_MIN || second >> 6 !== 2 || third >> 6 !== 2) continue;
    text +=
      utf8Decode(bytes.subarray(from, at)) + String.fromCharCode(0xd000 | ((second & 0x3f) << 6) | (third & 0x3f));
    from = at + 3;
  }
  return text + utf8Decode(bytes.subarray(from));
}
