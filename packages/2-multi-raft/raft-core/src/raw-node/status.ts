import type { Configuration } from '../conf-change/configuration.js';
import type { ProgressStatus } from '../tracker/progress.js';
import type { Role } from './ready.js';

/** A copy of a node's state, for people and tests. On a hot path, use the accessors of `RawNode` instead. */
export interface Status {
  readonly id: number;
  readonly role: Role;
  readonly term: number;
  /** The node that this node voted for in `term`; 0: none. */
  readonly vote: number;
  /** 0: unknown. */
  readonly leader: number;
  readonly commit: number;
  readonly applied: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Target of the current leadership transfer; 0: none. */
  readonly transferee: number;
  /** Leader only: no membership change can be proposed until this index is applied. */
  readonly pendingConfIndex: number;
  readonly configuration: Configuration;
  /** Progress of all members, including this node, sorted by id. Valid only on a leader. */
  readonly progress: readonly ProgressStatus[];
}
