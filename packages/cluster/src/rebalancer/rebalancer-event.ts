import type { MoveReason } from '@flotilla/routing';

/** What the rebalancer did. */
export type RebalancerEvent =
  /**
   * A sweep moved something, or came to another end than the one before it. `remark` says why it moved nothing, or what
   * holds moves back.
   */
  | { readonly name: 'rebalancer.swept'; readonly outcome: string; readonly moves: number; readonly remark: string }
  /** A replica is to move. */
  | {
      readonly name: 'rebalancer.move';
      readonly group: number;
      /** 0: the group gains a replica. */
      readonly from: number;
      readonly to: number;
      readonly reason: MoveReason;
    };
