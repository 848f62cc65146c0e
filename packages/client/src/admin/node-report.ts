import type { GroupReport, MoveReport, NodeReport as StatusReport, OtherGroupReport, PeerReport } from '@flotilla/wire';

export type { GroupReport, MoveReport, OtherGroupReport, PeerReport };

/** The status of a node, with what its host adds (a process id, an HTTP address). */
export interface NodeReport extends StatusReport {
  /** What the host of the node adds. */
  readonly [field: string]: unknown;
}

/** A group of the cluster, put together from what all reachable nodes say. */
export interface GroupSummary {
  readonly group: number;
  /** The leader of the highest term that any node knows; undefined if there is none, or it is down or has no majority. */
  readonly leader: number | undefined;
  readonly term: number;
  readonly voters: readonly number[];
  /** The voters that work: their replica runs, or they did not answer but another node hears them. */
  readonly liveVoters: readonly number[];
  readonly learners: readonly number[];
  readonly vshardCount: number;
  /** Each reachable replica's own view, ascending by node. Empty if none answers. */
  readonly replicas: readonly ({ readonly node: number } & GroupReport)[];
}
