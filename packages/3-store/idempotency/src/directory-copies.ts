import { isFlotillaError, timedOut } from '@flotilla/errors/internal';
import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { type RecordAccess, type RecordName, StoredRecord } from './stored-record.js';

/** How long a request waits for group 1 before it does without, in ms. */
const PATIENCE_MS = 1_000;
const DEADLINE = { ms: PATIENCE_MS, expired: () => timedOut('asking group 1', PATIENCE_MS) };

/**
 * Each record has a copy in the directory, in group 1. The copy shows that a key was used for a request in another
 * group, or before a split. Requests go on without it while group 1 is down or full.
 */
export class DirectoryCopies {
  readonly #access: RecordAccess;
  readonly #runtime: Runtime;
  /** Until group 1 answers again, no request waits for it. */
  #isDown = false;
  #isRetrying = false;

  constructor(access: RecordAccess, runtime: Runtime) {
    this.#access = access;
    this.#runtime = runtime;
  }

  /** Runs a step on the copy of a record. Resolves to undefined if the request must do without. */
  async use<T>(name: RecordName, step: (copy: StoredRecord) => Promise<T>): Promise<T | undefined> {
    const copy = new StoredRecord(this.#access, DIRECTORY_KEYSPACE, name);
    if (this.#isDown) return this.#skip(copy);
    const result = step(copy);
    try {
      return await withDeadline(this.#runtime, DEADLINE, () => result);
    } catch (error) {
      return isFlotillaError(error, 'Timeout') ? this.#skip(copy) : undefined;
    }
  }

  /** One read at a time waits in the background for group 1 to come back. */
  #skip(copy: StoredRecord): undefined {
    const ended = (isDown: boolean) => (): void => {
      this.#isDown = isDown;
      this.#isRetrying = false;
    };
    this.#isDown = true;
    if (!this.#isRetrying) void copy.read().then(ended(false), ended(true));
    this.#isRetrying = true;
  }
}
