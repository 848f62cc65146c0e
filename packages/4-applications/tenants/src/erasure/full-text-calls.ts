// The calls with which a leader removes deleted words from full-text indexes. A runner has them beside the program's.
import { callOf } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';

/** A query: whether the tenant has such an index. */
export const HAS_FULL_TEXT: Call = callOf('flotilla: has full text', []);
/** A command. It returns the names of the indexes that may still have deleted words. */
export const PURGE_FULL_TEXT: Call = callOf('flotilla: purge full text', []);
