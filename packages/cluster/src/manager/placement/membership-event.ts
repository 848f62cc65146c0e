/** What happens to members, and to learners of groups that this node leads. */
export type MembershipEvent =
  | {
      readonly name: 'learner.promotion_proposed';
      readonly group: number;
      readonly learner: number;
      readonly index: number;
    }
  | {
      readonly name: 'learner.promotion_deferred';
      readonly group: number;
      readonly learner: number;
      readonly error: string;
    }
  /** The leader of group 0 removed an unreachable node that had lost its address to the node `owner`. */
  | { readonly name: 'member.stray_removed'; readonly node: number; readonly owner: number };
