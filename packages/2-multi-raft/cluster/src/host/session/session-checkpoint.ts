// The record of a checkpoint has the format of a snapshot with sessions, with the host's record in the place of the
// state.
import { ByteWriter } from '@flotilla/bytes';
import { type ReadSessions, readSessions, sessionSnapshot, type SessionState } from './session-snapshot.js';
import type { SessionLimits } from './session-table.js';

/** Puts the sessions in front of a record. Stored apart from the data, they would let a retry be applied twice. */
export function checkpointWithSessions(state: SessionState, record: Uint8Array): Promise<Uint8Array> {
  const pinned = sessionSnapshot(state, { read: () => oneChunk(record), release: () => undefined });
  return joined(pinned.read()).finally(() => pinned.release());
}

/** @throws MalformedFrame, IncompatibleVersion */
export async function readCheckpoint(
  bytes: Uint8Array,
  limits: SessionLimits,
): Promise<Omit<ReadSessions, 'rest'> & { readonly record: Uint8Array }> {
  // A copy, since the `slice` of a Buffer would share its memory.
  const { rest, ...sessions } = await readSessions(oneChunk(new Uint8Array(bytes)), limits);
  return { ...sessions, record: await joined(rest) };
}

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  yield bytes;
}

export async function joined(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const writer = new ByteWriter(1_024);
  for await (const chunk of chunks) writer.raw(chunk);
  return writer.take();
}
