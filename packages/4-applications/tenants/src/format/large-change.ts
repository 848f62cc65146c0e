import { type Codec, list, optional, struct, varint } from '@flotilla/bytes/internal';
import { QUALIFIED_KEY } from '@flotilla/protocol/internal';

/** A change that is too large for one entry. Its chunks lie in a file, each behind its checksum. */
export interface LargeChange {
  readonly key: string;
  readonly version: number;
  /** Where each chunk ends in that file. */
  readonly ends: readonly number[];
  /** Undefined until it is committed. `done` counts the chunks that its tenant has. */
  readonly progress: { readonly keptPages: number; readonly done: number } | undefined;
}

export const LARGE_CHANGE: Codec<LargeChange> = struct<LargeChange>({
  key: QUALIFIED_KEY,
  version: varint,
  ends: list(varint),
  progress: optional(struct({ keptPages: varint, done: varint })),
});
