// A member of release 0.11 still sends a single call in the format of the calls that release 0.3 logged.
import { type Batch, decodeBatch } from '@flotilla/protocol/internal';
import { decodeLegacyCall, LEGACY_FORMAT } from './formats.js';

/** @throws {FlotillaError} MalformedFrame */
export function decodeAnyBatch(bytes: Uint8Array): Batch {
  if (bytes[0] !== LEGACY_FORMAT) return decodeBatch(bytes);
  const call = decodeLegacyCall(bytes);
  return { version: call.version, calls: [call] };
}
