// Most of the cost of an entry is that of its round: the messages, the write of the log and the turn of the group. When
// calls are spread over many tenants, their changes become ready one by one, and each would get a round of its own.
// So a busy group collects them and submits them together (DeWitt et al. 1984, section 5.2). They stay separate
// entries, which apply or fail alone.
import type { Runtime } from '@flotilla/runtime';

/** With two rounds under way, a change waits for half a round trip at most, if they are evenly spaced. */
const ROUNDS_MAX = 2;

interface GroupRounds {
  underWay: number;
  readonly waiting: (() => Promise<void>)[];
}

/** Decides when the changes of a group's tenants are submitted. An idle group submits at once. */
export class GroupCommit {
  readonly #runtime: Pick<Runtime, 'nextTurn'>;
  readonly #groups = new Map<number, GroupRounds>();

  constructor(runtime: Pick<Runtime, 'nextTurn'>) {
    this.#runtime = runtime;
  }

  /** Calls `submit` in the group's next round, and ends as that does. */
  join<T>(group: number, submit: () => Promise<T>): Promise<T> {
    const rounds = this.#groups.get(group) ?? { underWay: 0, waiting: [] };
    this.#groups.set(group, rounds);
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const isFirst = rounds.waiting.push(() => submit().then(resolve, reject)) === 1;
    if (isFirst && rounds.underWay === 0) void this.#runRound(rounds);
    else if (isFirst) this.#schedule(rounds);
    return promise;
  }

  #schedule(rounds: GroupRounds): void {
    this.#runtime.nextTurn(() => void this.#runRound(rounds));
  }

  /** Never rejects. */
  async #runRound(rounds: GroupRounds): Promise<void> {
    if (rounds.underWay === ROUNDS_MAX || rounds.waiting.length === 0) return;
    rounds.underWay++;
    await Promise.all(rounds.waiting.splice(0).map((submit) => submit()));
    rounds.underWay--;
    if (rounds.waiting.length > 0) this.#schedule(rounds);
  }
}
