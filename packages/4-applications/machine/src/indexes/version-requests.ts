// What members ask each other about the versions of indexes.
import { blob, flag, list, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { decodeValue, encodeValue, type FieldPath, type ShapedState } from '@flotilla/machine-format/internal';
import type { IndexLocation } from '@flotilla/protocol/internal';
import { SIGNED_INDEXES } from './index-builds.js';
import type { Holding } from './index-plan.js';

/** The states in one request or answer take at most this. A larger state cannot be sent. */
export const STATES_BYTES_MAX = 1_048_576;

/** What one process says about the indexes of a machine. */
export interface Announcement {
  readonly machine: string;
  /** Rises with each change, since a question and an answer may pass each other. */
  readonly serial: number;
  /** In ms since 1970. */
  readonly startedAtMs: number;
  /** How many states it has found whose stored entries are not those of its code. */
  readonly doubts: number;
  /** Those of them that no build of its own mends. */
  readonly alarms: number;
  /** Undefined until it has chosen its versions. */
  readonly holdings: readonly Holding[] | undefined;
}

/** An instance as it is stored. */
export interface SentExample {
  readonly state: Uint8Array;
  /** See `ENTRIES_SUFFIX`. */
  readonly list: Uint8Array;
  /** The locations that are complete in its vShard. */
  readonly built: readonly IndexLocation[];
}

export interface ValuesQuestion {
  readonly machine: string;
  /** The member refuses if it no longer holds one of them. */
  readonly indexVersions: readonly Pick<Holding, 'index' | 'indexVersion'>[];
  readonly states: readonly Uint8Array[];
}

const TEXT = utf8();
const INDEX_VERSION = { index: TEXT, indexVersion: TEXT };
const HOLDING = struct<Holding>({
  ...INDEX_VERSION,
  text: TEXT,
  madeAtMs: varint,
  movedAtMs: varint,
  claimsMain: flag,
  usesSide: flag,
  hasMain: flag,
});
const ANNOUNCEMENT = struct<Announcement>({
  machine: TEXT,
  serial: varint,
  startedAtMs: varint,
  doubts: varint,
  alarms: varint,
  holdings: optional(list(HOLDING)),
});

export const INDEX_VERSIONS: RequestKind<Announcement, Announcement> = {
  id: RequestId.IndexVersions,
  name: 'exchange the versions of indexes',
  question: ANNOUNCEMENT,
  answer: ANNOUNCEMENT,
};

export const EXAMPLES: RequestKind<{ readonly machine: string }, readonly SentExample[]> = {
  id: RequestId.IndexExamples,
  name: 'ask for some instances of a machine',
  question: struct({ machine: TEXT }),
  answer: list(struct<SentExample>({ state: blob(), list: blob(), built: SIGNED_INDEXES })),
};

/** The answer has a `Result` for each state and version. It may end after any state but the first. */
export const VALUES: RequestKind<ValuesQuestion, readonly (readonly (string | undefined)[])[]> = {
  id: RequestId.IndexValues,
  name: 'ask for the index entries of states',
  question: struct<ValuesQuestion>({ machine: TEXT, indexVersions: list(struct(INDEX_VERSION)), states: list(blob()) }),
  answer: list(list(optional(TEXT))),
};

/** Undefined if it is too large to send. */
export function encodeState({ version, value, size, deleted }: ShapedState): Uint8Array | undefined {
  const bytes = size > STATES_BYTES_MAX ? undefined : encodeValue([version, size, deleted, value], 'state');
  return bytes !== undefined && bytes.length <= STATES_BYTES_MAX ? bytes : undefined;
}

export function decodeState(bytes: Uint8Array): ShapedState {
  const [version, size, deleted, value] = decodeValue(bytes) as [number, number, FieldPath[] | undefined, object];
  return { version, value, size, deleted };
}
