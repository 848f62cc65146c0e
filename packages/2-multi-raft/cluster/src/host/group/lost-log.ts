import type { FlotillaError } from '@flotilla/errors';
import type { Message, RawNode, StepResult } from '@flotilla/raft-core';
import { storageCorrupt } from '../errors.js';
import type { GroupTiming } from './group-options.js';

/**
 * Detects a replica that has lost acknowledged entries.
 *
 * A heartbeat's commit index never exceeds what the replica acknowledged. A single higher one may be a late message for
 * a former replica. If they continue for an election timeout, the log was lost or replaced by an old copy. Such a
 * replica must not vote, and can never catch up.
 */
export class LostLog {
  readonly #group: number;
  readonly #raw: RawNode;
  readonly #timing: GroupTiming;
  /** Consecutive heartbeats with a commit index beyond this replica's log. */
  #beyondLog = 0;

  constructor(group: number, raw: RawNode, timing: GroupTiming) {
    this.#group = group;
    this.#raw = raw;
    this.#timing = timing;
  }

  /** Checks the result of stepping a heartbeat. Returns the error that stops the group once the loss is certain. */
  checkHeartbeat({ from, commit }: Message, result: StepResult): FlotillaError | undefined {
    if (result !== 'commit-beyond-log') {
      this.#beyondLog = 0;
      return undefined;
    }
    this.#beyondLog++;
    if (this.#beyondLog * this.#timing.heartbeatTicks < this.#timing.electionTicks) return undefined;
    const reason = `its log ends at ${this.#raw.lastIndex}, and node ${from}, which leads, has seen it acknowledge ${commit}`;
    return storageCorrupt(
      { path: `group ${this.#group}`, offset: 0, reason },
      `the log of group ${this.#group} is not the one that this node had: ${reason}. An older copy of the data folder was put back, or the log was ` +
        'lost: start with an empty folder as a new node and replace this one by it (members replace)',
    );
  }
}
