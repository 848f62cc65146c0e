import type { FlotillaError } from '@flotilla/errors';

export interface DiskHealthParts {
  /** Whether the write in flight takes so long that the disk counts as hung. */
  isStalled(): boolean;
  /** The node has become silent. */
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

  /** The error for requests that need disk space; undefined while there is room. */
  get noRoom(): FlotillaError | undefined {
    return this.#noRoom;
  }

  /** Checks whether the disk hangs. Called at each tick. */
  check(): void {
    const stalls = this.#parts.isStalled();
    if (stalls && !this.#silent) this.#parts.silenced('storage_stalled');
    this.#silent = stalls;
  }

  /** A write failed because the disk is full. */
  full(error: FlotillaError): void {
    if (this.#noRoom !== undefined) return;
    this.#noRoom = error;
    this.#silent = true;
    this.#parts.silenced('storage_full');
    this.#parts.room(error);
  }

  /** A write became durable. */
  batchDurable(): void {
    this.#silent = false;
    if (this.#noRoom === undefined) return;
    this.#noRoom = undefined;
    this.#parts.room(undefined);
  }
}
