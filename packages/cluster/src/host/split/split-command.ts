import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { readSplit, type Split, writeSplit } from '@flotilla/routing';

/** First bytes in the log. They share their numbers with the forms of wire's session envelope. */
const FORK = 128;
const RELEASE = 129;

/** The entries of a split in the parent's log. Repeating one changes nothing. They need cluster level 2. */
export type SplitCommand =
  /** The vShards leave. The parent holds their state for the child. */
  | { readonly kind: 'fork'; readonly split: Split }
  /** A quorum of the child has that state on disk, so the parent drops it. */
  | { readonly kind: 'release'; readonly child: number };

export function encodeSplitCommand(command: SplitCommand): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(command.kind === 'fork' ? FORK : RELEASE);
  if (command.kind === 'fork') writeSplit(writer, command.split);
  else writer.varint(command.child);
  return writer.take();
}

/** Undefined if the bytes are another kind of command. @throws {FlotillaError} MalformedFrame */
export function decodeSplitCommand(bytes: Uint8Array): SplitCommand | undefined {
  const form = bytes[0];
  if (form !== FORK && form !== RELEASE) return undefined;
  try {
    const reader = new ByteReader(bytes, 1);
    const command: SplitCommand =
      form === FORK ? { kind: 'fork', split: readSplit(reader) } : { kind: 'release', child: reader.varint() };
    reader.end();
    return command;
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    const reason = `entry of a split: ${error.message}`;
    throw new FlotillaError('MalformedFrame', { message: reason, details: { reason }, cause: error });
  }
}
