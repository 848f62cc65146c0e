// How large and how deep a user's value may be. An object counts each time it occurs, since it is stored each time.
import { COMMAND_ANSWER_BYTES_MAX, VALUE_BYTES_MAX } from '@flotilla/protocol/internal';

export interface ValueLimit {
  /** Names the value in an error. */
  readonly what: string;
  readonly bytesMax: number;
}

/** Nesting of a stored value. It bounds the recursion of the encoder on every runtime. */
export const NESTING_MAX = 100;

/** The arguments of one call. */
export const ARGUMENT_BYTES_MAX: number = VALUE_BYTES_MAX - 4_096;

/** The largest state of one instance, by `sizeOf`. */
export const STATE_BYTES_MAX: number = 16 * 1_048_576;

export const ARGUMENTS_LIMIT: ValueLimit = { what: 'the arguments', bytesMax: ARGUMENT_BYTES_MAX };
export const RESULT_LIMIT: ValueLimit = { what: 'the result', bytesMax: COMMAND_ANSWER_BYTES_MAX };
export const STATE_LIMIT: ValueLimit = { what: 'the state of one instance', bytesMax: STATE_BYTES_MAX };

/**
 * For a value without a lower limit. It is above that of a state, so that a state which a migration has made too large
 * can still be read, and a command can shrink it.
 */
export const ANY_VALUE_LIMIT: ValueLimit = { what: 'a value', bytesMax: 2 * STATE_BYTES_MAX };
