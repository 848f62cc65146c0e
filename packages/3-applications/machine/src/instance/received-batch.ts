import type { Batch } from '@flotilla/protocol/internal';

/** A batch as a member gets it. */
export interface ReceivedBatch extends Batch {
  /** The caller has sent one call, and understands only its outcome, without a reply around it. */
  readonly wantsBareOutcome?: boolean;
}
