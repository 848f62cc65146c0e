/**
 * The only error that the decoders of this package throw. Callers convert it to an error about their frame, record or
 * file.
 */
export class MalformedBytes extends Error {
  override readonly name = 'MalformedBytes';
  /** Where in the array the offending item begins. */
  readonly offset: number;

  constructor(reason: string, offset: number) {
    super(`${reason} at byte ${offset}`);
    this.offset = offset;
  }
}
