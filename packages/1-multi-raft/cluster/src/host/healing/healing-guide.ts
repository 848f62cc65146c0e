/** How a stopped replica may be healed now. */
export interface HealingPlan {
  /** The peers whose state may replace its own; undefined if any peer's may. */
  readonly sources: readonly number[] | undefined;
  /** Whether it may go on from its own state, if it gets no other. */
  readonly mayReopen: boolean;
}

/** For a state machine whose replicas can differ. A peer that runs is then not known to be right. */
export interface HealingGuide {
  /**
   * Asked before each attempt, and again and again until it has a plan. Never rejects.
   *
   * @param isDue Whether the pause since the last attempt is over
   */
  plan(isDue: boolean): Promise<HealingPlan | undefined>;
  /** A peer's snapshot has arrived. The machine is opened next, only to be given that. */
  fetched(): void;
}
