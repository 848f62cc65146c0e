import { type Codec, optional, struct, utf8 } from '@flotilla/bytes/internal';
import type { Failure } from '@flotilla/machine-format/internal';

/** The refusal in a receipt of release 0.5, without code and causes. Later receipts leave this field empty. */
export const FIRST_REFUSAL: Codec<Failure | undefined> = optional(
  struct<Pick<Failure, 'name' | 'message'>>({ name: utf8(), message: utf8() }),
);
