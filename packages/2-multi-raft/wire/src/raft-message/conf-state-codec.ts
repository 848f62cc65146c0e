import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import { blob, type Codec, flag, list, refine, struct, varint } from '@flotilla/bytes/internal';
import type { ConfState, Snapshot } from '@flotilla/raft-core';

const NODE_IDS = refine(list(varint), (ids) => {
  const at = ids.findIndex((id, place) => id <= (ids[place - 1] ?? 0));
  return at < 0 ? undefined : `node ids must be ascending, got ${ids[at]} after ${ids[at - 1] ?? 0}`;
});

const CONF_STATE = struct<ConfState>({
  voters: NODE_IDS,
  learners: NODE_IDS,
  votersOutgoing: NODE_IDS,
  learnersNext: NODE_IDS,
  autoLeave: flag,
});

/** The snapshot in a MsgSnap. Flotilla's host leaves `data` empty, and sends the content as a stream. */
export const SNAPSHOT: Codec<Snapshot> = struct({ index: varint, term: varint, confState: CONF_STATE, data: blob() });

/** Writes four lists of node ids (voters, learners, votersOutgoing, learnersNext), then autoLeave as one byte. */
export function writeConfState(writer: ByteWriter, state: ConfState): void {
  CONF_STATE.write(writer, state);
}

/** Reads what `writeConfState` wrote. @throws MalformedBytes, also if a list is not strictly ascending */
export function readConfState(reader: ByteReader): ConfState {
  return CONF_STATE.read(reader);
}
