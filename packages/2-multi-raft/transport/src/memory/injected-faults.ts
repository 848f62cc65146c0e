/** Counts the effects of injected faults, so that a run in which a fault had no effect can be recognised. */
export interface InjectedFaults {
  /** Messages, and steps of opening or closing connections, that were lost to a cut or a crashed node. */
  lost: number;
  /** Messages delayed by a clogged link. */
  held: number;
  /** Messages that waited for a retransmission. */
  stalled: number;
  /** Connections broken. */
  broken: number;
  /** Nodes crashed. */
  crashed: number;
  /** Messages that were delayed by 1 ms or more because of limited bandwidth. */
  throttled: number;
}

/** An effect of a network fault. */
export type NetworkEffect = keyof InjectedFaults;
