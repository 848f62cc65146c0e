import { FlotillaError } from '@flotilla/errors';
import type { Group } from '../group/group.js';

/** The loop that drives the groups, as they see it. */
export interface GroupDriver {
  /** Why no group can be opened; undefined while the loop runs. */
  refusal(): FlotillaError | undefined;
  /** Why nothing may be proposed to any group; undefined while the disk has room. */
  proposalRefusal(): FlotillaError | undefined;
  /** Something waits for a turn. */
  wake(): void;
  /** Writes the hard state even if only its commit index has changed. */
  persistCommit(group: Group): void;
  /** Drops what disk and snapshot store hold of the group; resolves when that is durable. */
  drop(group: Group): Promise<void>;
}

/** The loop was not started, or is still recovering. */
export function loopNotStarted(): FlotillaError<'NotReady'> {
  return new FlotillaError('NotReady', {
    message: 'the loop of these groups does not run yet: start it first',
    details: { reason: 'loop not started' },
  });
}
