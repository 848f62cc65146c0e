import { isFlotillaError } from '@flotilla/errors';
import type { Peers } from '../control/peers.js';
import { CATCH_UP } from '../control/member-requests.js';

/**
 * Asks learners whether they have applied their log. Raft only knows that they have stored it, and the restore of a
 * snapshot can take much longer. Until then a replica can neither lead nor answer reads.
 */
export class ReadyLearners {
  readonly #peers: Pick<Peers, 'call'>;
  /** By `group/learner`. False while the question is in flight. */
  readonly #answers = new Map<string, boolean>();

  constructor(peers: Pick<Peers, 'call'>) {
    this.#peers = peers;
  }

  /** Poll it. An answer is used once, since the same node may become a learner again. */
  isReady(group: number, learner: number): boolean {
    const answers = this.#answers;
    const key = `${group}/${learner}`;
    if (answers.has(key)) return answers.get(key) === true && answers.delete(key);
    answers.set(key, false);
    this.#peers.call(learner, CATCH_UP, group, { group }).then(
      () => answers.set(key, true),
      // Only a slow learner is asked again. Another failure, as of an older node, must not block the move.
      (error: unknown) => (isFlotillaError(error, 'Timeout') ? answers.delete(key) : answers.set(key, true)),
    );
    return false;
  }
}
