import type { FlotillaError } from '@flotilla/errors';

export interface DiskHealthParts {
  /** Whether the write in flight takes so long that the disk counts as hung. */
  isStalled(): boolean;
  /** Silence begins, for this reason. */
  silenced(why: 'storage_stalled' | 'storage_full'): void;
  /** The disk is full (`error`), or has room again (undefined). */
  room(error: FlotillaError | undefined): void;
}

/**
 * Silences a node whose disk hangs or is full. Otherwise it would keep leading by heartbeats without acknowledging
 * anything. Its peers elect another leader, and it steps down because it lacks a quorum. The next successful write ends
 * the silence.
 */
export class DiskHealth {
  readonly #parts: DiskHealthParts;
  #silent = false;
  #noRoom: FlotillaError | undefined;

  constructor(parts: DiskHealthParts) {
    this.#parts = parts;
  }

  get isSilent(): boolean {
    return this.#silent;
  }

  /** Why nothing that needs room on the disk is taken; undefined while there is. */
  get noRoom(): FlotillaError | undefined {
    return this.#noRoom;
  }

  /** Checks whether the disk hangs. Called at each tick. */
  check(): void {
    const stalls = this.#parts.isStalled();
    if (stalls && !this.#silent) this.#parts.silenced('storage_stalled');
    this.#silent = stalls;
  }

  /** A write found no room. */
  full(error: FlotillaError): void {
    if (this.#noRoom !== undefined) return;
    this.#noRoom = error;
    this.#silent = true;
    this.#parts.silenced('storage_full');
    this.#parts.room(error);
  }

  /** A write landed. */
  landed(): void {
    this.#silent = false;
    if (this.#noRoom === undefined) return;
    this.#noRoom = undefined;
    this.#parts.room(undefined);
  }
}
