import type { QuicSession } from '@flotilla/quic-transport-ponyfill';

/**
 * Sessions whose hello is not verified yet. Their number is limited. If there are too many, the oldest one is closed,
 * so that silent peers cannot keep others out.
 */
export class UnprovenSessions {
  readonly #countMax: number;
  readonly #onEvicted: (session: QuicSession) => void;
  /** In order of arrival. */
  readonly #sessions = new Set<QuicSession>();

  constructor(countMax: number, onEvicted: (session: QuicSession) => void) {
    this.#countMax = countMax;
    this.#onEvicted = onEvicted;
  }

  add(session: QuicSession): void {
    this.#sessions.add(session);
    const remove = (): void => this.remove(session);
    session.closed.then(remove, remove);
    if (this.#sessions.size <= this.#countMax) return;
    const [oldest] = this.#sessions;
    if (oldest === undefined) return;
    this.remove(oldest);
    this.#onEvicted(oldest);
  }

  /** Removes a session that was verified or has ended. */
  remove(session: QuicSession): void {
    this.#sessions.delete(session);
  }
}
