import { type Codec, decode, encode, union, varint } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { SPLIT, type Split } from '@flotilla/routing/internal';

/** First bytes in the log. They share their numbers with the forms of wire's session envelope. */
const FORK = 128;
const RELEASE = 129;

/** The entries of a split in the parent's log. Repeating one changes nothing. */
export type SplitCommand =
  /** The vShards leave. The parent holds their state for the child. */
  | { readonly kind: 'fork'; readonly split: Split }
  /** A quorum of the child has that state on disk, so the parent drops it. */
  | { readonly kind: 'release'; readonly child: number };

const SPLIT_COMMAND: Codec<SplitCommand> = union('entry of a split', {
  fork: [FORK, { split: SPLIT }],
  release: [RELEASE, { child: varint }],
});

export function encodeSplitCommand(command: SplitCommand): Uint8Array {
  return encode(SPLIT_COMMAND, command);
}

export function isForkCommand(bytes: Uint8Array): boolean {
  return bytes[0] === FORK;
}

/** Undefined if the bytes are another kind of command. @throws {FlotillaError} MalformedFrame */
export function decodeSplitCommand(bytes: Uint8Array): SplitCommand | undefined {
  if (bytes[0] !== FORK && bytes[0] !== RELEASE) return undefined;
  return decode(SPLIT_COMMAND, bytes, malformed('entry of a split'));
}
