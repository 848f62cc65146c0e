// A copy of a file as of one moment, which is read while the file changes.
import { blob, flag, type Codec, list, optional, struct, union, utf8, varint } from '@flotilla/bytes/internal';
import { QUALIFIED_KEY } from '@flotilla/protocol/internal';
import { RECORD, type TenantRecord } from './tenant-record.js';

/** Whole pages in a row. They replace any that came before. */
export interface Piece {
  readonly page: number;
  readonly bytes: Uint8Array;
}

/** The question for one step of a copy. Asking again gives the same answer. */
export interface CopyQuestion {
  readonly key: string;
  /** Random, and the same for all steps. */
  readonly id: string;
  /** From 0. Undefined gives the copy up, so that it frees its slot on the member. */
  readonly step: number | undefined;
}

export type CopyStep =
  /** The last step has the record. The pieces of all steps, cut to its size, have been checked against it. */
  | { readonly kind: 'pieces'; readonly pieces: readonly Piece[]; readonly record: TenantRecord | undefined }
  | { readonly kind: 'missing' }
  /** The member does not know the earlier steps, so the copy must begin anew. */
  | { readonly kind: 'forgotten' };

const PIECE: Codec<Piece> = struct<Piece>({ page: varint, bytes: blob() });
const QUESTION_FIELDS = { key: QUALIFIED_KEY, id: utf8(32), step: optional(varint) };
export const COPY_QUESTION: Codec<CopyQuestion> = struct<CopyQuestion>(QUESTION_FIELDS);
export const COPY_STEP: Codec<CopyStep> = union('step of a copy', {
  pieces: [0, { pieces: list(PIECE), record: optional(RECORD) }],
  missing: [1, {}],
  forgotten: [2, {}],
});

/** A question as a client sends it. Only the member that has served the first step knows the copy. */
export interface AddressedQuestion extends CopyQuestion {
  /** The member that must answer, or 0 for any. */
  readonly node: number;
  /** Set if the copy must wait for that member, since the others may be behind it. */
  readonly mustWait: boolean;
  /** The members that have no good file. */
  readonly passedOver: readonly number[];
}

export const ADDRESSED_QUESTION: Codec<AddressedQuestion> = struct<AddressedQuestion>({
  ...QUESTION_FIELDS,
  node: varint,
  mustWait: flag,
  passedOver: list(varint),
});

/** A step as a client gets it. */
export interface ServedStep {
  /** The member that has answered, or 0 if all that could were passed over. */
  readonly node: number;
  readonly step: CopyStep;
}

export const SERVED_STEP: Codec<ServedStep> = struct<ServedStep>({ node: varint, step: COPY_STEP });
