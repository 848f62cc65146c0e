// A member sends a single call in the format of release 0.3, so that a leader of any release can read it.
import { ANY_VERSION, type Batch, type Call, decodeBatch, encodeBatch } from '@flotilla/protocol/internal';
import type { ReceivedBatch } from '../instance/received-batch.js';
import { decodeLegacyCall, encodeLegacyCall, LEGACY_FORMAT } from './formats.js';

/** Marks a single call of this release, in a field that a leader of release 0.3 overwrites. */
const UNDERSTANDS_REPLIES = 1;

export function needsLevel4({ calls, version }: Batch): boolean {
  return calls.length > 1 || version === ANY_VERSION;
}

export function encodeMemberBatch(batch: Batch): Uint8Array {
  const { name, args, trace } = batch.calls[0] as Call;
  if (needsLevel4(batch) || trace !== undefined) return encodeBatch(batch);
  return encodeLegacyCall({ version: batch.version, timeMs: 0, seed: UNDERSTANDS_REPLIES, name, args });
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeAnyBatch(bytes: Uint8Array): ReceivedBatch {
  if (bytes[0] !== LEGACY_FORMAT) return decodeBatch(bytes);
  const call = decodeLegacyCall(bytes);
  return { version: call.version, calls: [call], wantsBareOutcome: call.seed !== UNDERSTANDS_REPLIES };
}
