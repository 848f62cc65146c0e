import { tooManyBytes } from './errors.js';

/** What an anonymous dialler may send before it is admitted, in bytes: enough for a token. */
export const ANONYMOUS_BYTES_MAX: number = 16 * 1024;

/** The time between the handshake of an anonymous dialler and `Connection.admit`. */
export class Probation {
  /** Called when the dialler is admitted. */
  readonly passed: () => void;
  /** Called instead if the connection ends first. */
  readonly ended: () => void;
  #bytes = 0;

  constructor(passed: () => void, ended: () => void) {
    this.ended = ended;
    this.passed = passed;
  }

  /** @throws {FlotillaError} LimitExceeded */
  received(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > ANONYMOUS_BYTES_MAX) throw tooManyBytes('bytes before a token', ANONYMOUS_BYTES_MAX, this.#bytes);
  }
}
