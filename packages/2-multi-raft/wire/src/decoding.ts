import { ByteReader, type Codec, MalformedBytes, versioned } from '@flotilla/bytes/internal';
import { type FlotillaError, incompatibleVersion, malformedFrame } from '@flotilla/errors/internal';

/** Reads all of `bytes`. @throws {FlotillaError} MalformedFrame if the bytes are not a valid `what` */
export function decodeAll<T>(what: string, bytes: Uint8Array, read: (reader: ByteReader) => T): T {
  try {
    const reader = new ByteReader(bytes);
    const value = read(reader);
    reader.end();
    return value;
  } catch (error) {
    throw error instanceof MalformedBytes ? protocolViolation(`${what}: ${error.message}`, error) : error;
  }
}

export function protocolViolation(reason: string, cause?: unknown): FlotillaError<'MalformedFrame'> {
  const message = `${reason}. The message was ignored; the other side has a bug or is not a Flotilla node`;
  return malformedFrame(reason, { message, cause });
}

export function otherVersion(what: string, ours: number, theirs: number): FlotillaError<'IncompatibleVersion'> {
  const message = `${what} has format version ${theirs}, but this build reads ${ours}. Upgrade the older side`;
  return incompatibleVersion(String(ours), String(theirs), message);
}

/** The version byte 1, then the value. Another version is refused with IncompatibleVersion. */
export function firstVersion<T>(what: string, codec: Codec<T>): Codec<T> {
  return versioned(1, codec, (theirs) => otherVersion(what, 1, theirs));
}
