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
  /**
   * A node was taken out that lost its address to an older one, `owner`, is gone, and voted nowhere. Told by group 0's
   * leader.
   */
  | { readonly name: 'member.stray_removed'; readonly node: number; readonly owner: number };
