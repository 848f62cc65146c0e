// The flags of encoded operations. Without imports here, bundlers inline them.

export const PUT_PREV_KV = 1;
export const PUT_IGNORE_VALUE = 2;
export const PUT_OF_MACHINE = 16;
export const PUT_KEEPS_MARKS = 32;
export const PUT_NEEDS_KEY = 64;
export const PUT_MARKS_COPY = 128;
export const NUMBER_IS_BIGINT = 1;
/** Flags of both puts and numbers. */
export const HAS_TTL = 4;
export const KEEP_TTL = 8;
export const DELETE_PREV_KV = 1;
export const DELETE_HAS_END = 2;
export const DELETE_SPARES_RESERVED = 4;
export const RANGE_HAS_END = 1;
export const RANGE_KEYS_ONLY = 2;
export const RANGE_COUNT_ONLY = 4;
export const RANGE_COUNT_RETURNED = 8;
export const RANGE_SORTED = 16;
export const RANGE_LIMITED = 32;
export const RANGE_AT_REVISION = 64;
export const RANGE_FILTERED = 128;
export const COMPARE_HAS_END = 1;
export const COMPARE_NUMERIC = 2;
/** The first byte of a compare has two bits for its relation. This flag is the third. */
export const COMPARE_LATER_RELATION = 4;
