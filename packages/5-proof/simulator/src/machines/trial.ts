import type { Prng } from '@flotilla/runtime/virtual';
import type { Subject } from '../subjects/subject.js';

/** How `simulateMachine` tests one kind of machine, for one seed. */
export interface Trial {
  /** Runs calls without a cluster, which is quick and can name the cause of a failure. @throws {InvariantViolation} */
  rehearse(prng: Prng): void | Promise<void>;
  /** The machine and its clients in a cluster. */
  readonly subject: Subject;
  /** Kinds of fault that only this kind of machine gets. */
  readonly faults: readonly string[];
}

/** The number of calls in a rehearsal. */
export const REHEARSED_CALLS = 400;
