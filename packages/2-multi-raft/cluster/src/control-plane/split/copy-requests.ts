// How a node learns how far the voters of a parent on disk have copied the leaving data.
import { flag, list, oneOf, struct, varint } from '@flotilla/bytes/internal';
import { type FlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { ControlContext } from '../control/control-context.js';
import type { PendingSplit } from '../metadata/metadata-state.js';

/** The pause between two rounds of questions to the voters (ms). */
export const POLL_MS = 50;

/** Tells a voter to begin a copy or to keep it, or else to give it up. */
export interface WantedCopy {
  readonly parent: number;
  readonly child: number;
  readonly vshards: readonly number[];
  readonly isWanted: boolean;
}

/** How far a voter's copy is. `founded`: the voter has read the fork that the parent holds, so that may be released. */
export type CopyState = 'copying' | 'ready' | 'founded';

/** What the voters of a parent have answered. */
export interface Poll {
  readonly states: readonly CopyState[];
  readonly errors: readonly FlotillaError[];
  readonly hasAnsweringMajority: boolean;
  readonly hasCopiedMajority: boolean;
}

type Answer = (wanted: WantedCopy) => Promise<CopyState>;

const COPY_FOR_SPLIT: RequestKind<WantedCopy, CopyState> = {
  id: RequestId.CopyForSplit,
  name: 'copy for a split',
  question: struct({ parent: varint, child: varint, vshards: list(varint), isWanted: flag }),
  answer: oneOf('state of a copy', ['copying', 'ready', 'founded']),
};

/** Asks the voters of a parent, and answers as one of them. */
export class CopyRequests {
  readonly #context: ControlContext;
  readonly #answer: Answer;

  /** @param answer Returns undefined unless this node has the parent on its disk */
  constructor(context: ControlContext, answer: (wanted: WantedCopy) => Promise<CopyState> | undefined) {
    const { peers } = context;
    this.#context = context;
    this.#answer = async (wanted) => {
      const state = await answer(wanted);
      if (state !== undefined) return state;
      throw notReady(`node ${peers.nodeId} has no replica of group ${wanted.parent} on its disk`);
    };
    peers.handle(COPY_FOR_SPLIT, this.#answer);
  }

  /** Asks the voters that are alive. Never rejects. */
  async poll({ parent, child, vshards }: PendingSplit, isWanted: boolean = true): Promise<Poll> {
    const { peers, view } = this.#context;
    const [voters = [], wanted] = [view.state.routing.groups.get(parent)?.voters, { parent, child, vshards, isWanted }];
    const ask = (node: number): Promise<CopyState> =>
      node === peers.nodeId ? this.#answer(wanted) : peers.call(node, COPY_FOR_SPLIT, wanted, { group: parent });
    const alive = voters.filter((node) => peers.isReachable(node) && peers.isAlive(node));
    const answers = await Promise.allSettled(alive.map(ask));
    const states = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    return {
      states,
      errors: answers.flatMap((answer) => (answer.status === 'rejected' ? [toFlotillaError(answer.reason)] : [])),
      hasAnsweringMajority: 2 * states.length > voters.length,
      hasCopiedMajority: 2 * states.filter((state) => state !== 'copying').length > voters.length,
    };
  }
}
