export type EpochEvent =
  /** This node acquired group 0's leadership, and its bump was applied. */
  | { readonly name: 'epoch.bumped'; readonly epoch: number }
  /** The catalog could not be written. The mark in memory has still advanced. */
  | { readonly name: 'epoch.persist_failed'; readonly epoch: number; readonly error: string };
