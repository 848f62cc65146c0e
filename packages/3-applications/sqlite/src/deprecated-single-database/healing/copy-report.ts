import { flag, list, oneOf, optional, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { Position } from '../replica/replica.js';

/** An entry that has another result on a replica than on its author. The position is the replica's after that entry. */
export interface Difference extends Position {
  /**
   * - `plain`: the replica's result counts if a majority has it.
   * - `runtime`: the author had another SQLite, so the replica's result says nothing against the author's.
   * - `unsure`: it counts only if an operator chooses it, for example because a statement has failed.
   */
  readonly kind: 'plain' | 'runtime' | 'unsure';
}

/** What a member says about its copy of the database. The position is the last one without a difference. */
export interface CopyReport extends Position {
  readonly isRunning: boolean;
  readonly isDamaged: boolean;
  /** Its file is gone, and its log does not reach back far enough to make another. */
  readonly isLost: boolean;
  readonly difference: Difference | undefined;
  /** The versions at which an operator has chosen it. */
  readonly choices: readonly number[];
  /** Those at which it was found to count. */
  readonly upheld: readonly number[];
  /** Both are for messages. */
  readonly folder: string;
  readonly runtime: string;
}

const POSITION = { version: varint, deviation: u32 };
const DIFFERENCE = struct<Difference>({
  ...POSITION,
  kind: oneOf('kind of difference', ['plain', 'runtime', 'unsure']),
});

/**
 * Asks for a report. It goes past the log, which stands still if a majority has stopped. The question has the version
 * at which the asking member differs.
 */
export const COPY_REPORT: RequestKind<number | undefined, CopyReport> = {
  id: RequestId.SqliteCopy,
  name: 'report of a SQLite copy',
  question: optional(varint),
  answer: struct<CopyReport>({
    ...POSITION,
    isRunning: flag,
    isDamaged: flag,
    isLost: flag,
    difference: optional(DIFFERENCE),
    choices: list(varint),
    upheld: list(varint),
    folder: utf8(),
    runtime: utf8(),
  }),
};
