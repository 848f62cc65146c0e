import { aborted, isFlotillaError, notReady } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import type { PendingSplit } from '../metadata/metadata-state.js';
import { checkSplit, checkSplitsOnDisk, nextChild, splitEntry } from '../metadata/split-changes.js';
import type { SplitContext } from './disk-forks.js';
import { COPY_FOR_SPLIT, type CopyState, type SplitAnswers, type WantedSplit } from './split-requests.js';

/** The pause between two rounds of questions to the voters (ms). */
export const POLL_MS = 50;
/** A preparation is given up this long after the last question (ms). */
const UNASKED_MS = 5_000;
/** A preparation is given up if a voter's copy keeps failing, or no majority answers, for this long (ms). */
const FAILING_MS = 30_000;

/** What the voters of a parent have answered. */
export interface Poll {
  readonly voters: number;
  readonly states: readonly CopyState[];
  readonly errors: readonly unknown[];
}

/** Asks the voters that are alive. Never rejects. @param own How this node answers */
export async function pollVoters(
  { peers, view }: SplitContext,
  own: SplitAnswers,
  { parent, child, vshards }: PendingSplit,
  isWanted: boolean = true,
): Promise<Poll> {
  const [voters, wanted] = [view.state.routing.groups.get(parent)?.voters ?? [], { parent, child, vshards, isWanted }];
  const answers = await Promise.allSettled(
    voters
      .filter((node) => peers.isReachable(node) && peers.isAlive(node))
      .map((node) =>
        node === peers.nodeId ? own.copy(wanted) : peers.call(node, COPY_FOR_SPLIT, wanted, { group: parent }),
      ),
  );
  return {
    voters: voters.length,
    states: answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])),
    errors: answers.flatMap((answer): unknown[] => (answer.status === 'rejected' ? [answer.reason] : [])),
  };
}

export function hasCopiedMajority({ voters, states }: Poll): boolean {
  return 2 * states.filter((state) => state !== 'copying').length > voters;
}

/**
 * Has the voters of a group copy the leaving data, and then begins the split. Until then, group 0 knows nothing of it.
 * So the group can still move or replace a voter, and giving up changes nothing.
 */
export class SplitPreparation {
  readonly wanted: WantedSplit;
  /** Resolves to the child. */
  readonly begun: Promise<number>;
  askedAtMs: number;
  readonly #context: SplitContext;
  readonly #own: SplitAnswers;

  constructor(context: SplitContext, own: SplitAnswers, wanted: WantedSplit) {
    this.wanted = wanted;
    this.askedAtMs = context.runtime.now();
    this.#context = context;
    this.#own = own;
    this.begun = this.#run();
  }

  async #run(): Promise<number> {
    const { metadata, view, runtime, stopping } = this.#context;
    const { parent, vshards } = this.wanted;
    let split: PendingSplit | undefined;
    try {
      for (let workedAtMs = runtime.now(); ; await delay(runtime, POLL_MS, stopping)) {
        if (runtime.now() > this.askedAtMs + UNASKED_MS)
          throw aborted('nobody waits for the split any more', { outcome: 'definite' });
        checkSplitsOnDisk(view.state);
        checkSplit(view.state, parent, { vshards });
        split = { parent, child: nextChild(view.state), vshards };
        const poll = await pollVoters(this.#context, this.#own, split);
        const lasting = poll.errors.find((error) => isFlotillaError(error) && LASTING.includes(error.code));
        if (lasting !== undefined) throw lasting;
        if (poll.errors.length === 0 && 2 * poll.states.length > poll.voters) workedAtMs = runtime.now();
        else if (runtime.now() > workedAtMs + FAILING_MS)
          throw poll.errors[0] ?? notReady(`group ${parent} cannot be split now: too few of its voters answer`);
        const isCopied = poll.errors.length === 0 && !poll.states.includes('copying') && hasCopiedMajority(poll);
        if (isCopied && split.child === nextChild(view.state))
          return (await metadata.propose(splitEntry(parent, { vshards }), { signal: stopping })).node;
      }
    } catch (error) {
      // After an unknown outcome, the split may need the copies. Otherwise they expire.
      if (split !== undefined && isFlotillaError(error) && error.outcome === 'definite')
        await pollVoters(this.#context, this.#own, split, false);
      throw error;
    }
  }
}

/** The failures of a voter that another attempt would meet again. */
const LASTING: readonly string[] = ['StorageFull', 'InvalidArgument', 'InvalidConfig', 'Overloaded', 'Internal'];
