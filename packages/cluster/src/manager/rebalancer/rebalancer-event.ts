import type { MoveReason } from '@flotilla/routing';

/** What the rebalancer did. */
export type RebalancerEvent =
  /**
   * A sweep moved replicas, or had another outcome than the previous one. `remark` explains missing or delayed moves.
   */
  | { readonly name: 'rebalancer.swept'; readonly outcome: string; readonly moves: number; readonly remark: string }
  /** A move of a replica was decided. */
  | {
      readonly name: 'rebalancer.move';
      readonly group: number;
      /** 0: the group gains a replica. */
      readonly from: number;
      /** 0: the group loses a replica. */
      readonly to: number;
      readonly reason: MoveReason;
    };
