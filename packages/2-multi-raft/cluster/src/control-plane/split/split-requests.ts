// The requests with which a split on disk is prepared. Group 0 hears of it only when the copies are nearly complete.
import { flag, list, oneOf, optional, struct, varint } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { Peers } from '../control/peers.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { Leaving } from '../metadata/split-changes.js';
import { type NodeLoad, totalsOn } from '../rebalancer/node-load.js';

/** A split that has not begun. It is given up once nobody asks any more. */
export interface WantedSplit {
  readonly parent: number;
  readonly vshards: readonly number[];
}

/** Tells a voter to begin a copy or to keep it, or else to give it up. */
export interface WantedCopy {
  readonly parent: number;
  readonly child: number;
  readonly vshards: readonly number[];
  readonly isWanted: boolean;
}

/** `founded`: the voter needs the held fork no more. */
export type CopyState = 'copying' | 'ready' | 'founded';

/** How a voter of the parent answers. */
export interface SplitAnswers {
  /** Has all voters make their copies, and then begins the split. Resolves to the child; soon to undefined if not yet. */
  prepare(wanted: WantedSplit): Promise<number | undefined>;
  copy(wanted: WantedCopy): Promise<CopyState>;
}

const VSHARDS = /* @__PURE__ */ list(varint);

const PREPARE_SPLIT: RequestKind<WantedSplit, number | undefined> = {
  id: RequestId.PrepareSplit,
  name: 'prepare a split',
  question: struct({ parent: varint, vshards: VSHARDS }),
  answer: optional(varint),
};

export const COPY_FOR_SPLIT: RequestKind<WantedCopy, CopyState> = {
  id: RequestId.CopyForSplit,
  name: 'copy for a split',
  question: struct({ parent: varint, child: varint, vshards: VSHARDS, isWanted: flag }),
  answer: oneOf('state of a copy', ['copying', 'ready', 'founded']),
};

const answersByNode = new WeakMap<Peers, (parent: number) => SplitAnswers>();

/** @param answersOf Undefined unless this node has the group on disk */
export function serveSplitRequests(peers: Peers, answersOf: (parent: number) => SplitAnswers | undefined): void {
  const required = (parent: number): SplitAnswers => {
    const answers = answersOf(parent);
    if (answers === undefined) throw notReady(`node ${peers.nodeId} has no replica of group ${parent} on its disk`);
    return answers;
  };
  answersByNode.set(peers, required);
  peers.handle(PREPARE_SPLIT, async (wanted) => required(wanted.parent).prepare(wanted));
  peers.handle(COPY_FOR_SPLIT, async (wanted) => required(wanted.parent).copy(wanted));
}

/** The voter that is to prepare a split; undefined if the split needs no preparation. */
export function voterOnDisk(
  { routing }: MetadataState,
  loads: readonly NodeLoad[],
  parent: number,
  { vshards }: Leaving,
): number | undefined {
  // Named keyspaces are in memory.
  const voters = vshards.length === 0 ? [] : (routing.groups.get(parent)?.voters ?? []);
  return voters.find((voter) =>
    loads.some(({ node, splitsOnDisk }) => node === voter && splitsOnDisk === true && totalsOn(loads, node, parent)),
  );
}

/** See `SplitAnswers.prepare`. */
export async function askToPrepare(
  peers: Peers,
  voter: number,
  wanted: WantedSplit,
  signal?: AbortSignal,
): Promise<number | undefined> {
  if (voter !== peers.nodeId || signal?.aborted === true) return peers.call(voter, PREPARE_SPLIT, wanted, { signal });
  return answersByNode.get(peers)?.(wanted.parent).prepare(wanted);
}
