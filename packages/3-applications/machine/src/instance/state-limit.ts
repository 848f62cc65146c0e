/** The largest state of one instance, by `sizeOf`. */
export const STATE_BYTES_MAX: number = 16 * 1_048_576;
