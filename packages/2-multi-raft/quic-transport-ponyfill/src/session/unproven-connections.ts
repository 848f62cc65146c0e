import type { NativeSession } from '../native/native-session.js';

/**
 * A listener's connections without a session yet. They are limited to a share of all connections. Beyond that, the
 * oldest one is dropped, so that silent peers cannot keep others out for long.
 */
export class UnprovenConnections {
  readonly #max: number;
  /** In order of arrival. */
  readonly #evictions = new Map<NativeSession, () => void>();

  /** @param max Maximum number, above 0. */
  constructor(max: number) {
    this.#max = max;
  }

  /** @param evict Closes the connection in the way of its carrier. */
  add(connection: NativeSession, evict: () => void): void {
    for (const [oldest, close] of this.#evictions) {
      if (this.#evictions.size < this.#max) break;
      this.#evictions.delete(oldest);
      close();
    }
    this.#evictions.set(connection, evict);
    void connection.closed.then(() => this.#evictions.delete(connection));
  }

  /** The connection has become a session. */
  proven(connection: NativeSession): void {
    this.#evictions.delete(connection);
  }
}
