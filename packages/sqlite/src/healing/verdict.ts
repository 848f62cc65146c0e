// Which copy counts when replicas differ. Copies are told apart by their deviations.
import type { CopyReport } from './copy-report.js';

/** The reports of the members that have answered, by id. */
export type Copies = ReadonlyMap<number, CopyReport>;

/** The result that counts. */
export interface Verdict {
  readonly deviation: number;
  /** The members that run with it. */
  readonly sources: readonly number[];
}

interface Vote {
  readonly member: number;
  readonly deviation: number;
  /** Undefined if the member has passed the entry. */
  readonly kind: NonNullable<CopyReport['difference']>['kind'] | undefined;
}

/** Undefined if a copy has not reached that version. */
export function deviationAt(version: number, copy: CopyReport): number | undefined {
  if (copy.difference?.version === version) return copy.difference.deviation;
  return copy.version >= version ? copy.deviation : undefined;
}

/**
 * Decides a difference at a version. Undefined: nothing may be replaced, and no replica may go on. In this order, it is
 *
 * 1. the copy that an operator has chosen;
 * 2. the one that a majority has, unless all of them are unsure of it;
 * 3. the author's, if only replicas with another SQLite differ from it.
 */
export function verdictAt(version: number, copies: Copies, voters: readonly number[]): Verdict | undefined {
  const votes = [...copies].flatMap(([member, copy]): Vote[] => {
    const deviation = deviationAt(version, copy);
    const kind = copy.difference?.version === version ? copy.difference.kind : undefined;
    return deviation === undefined ? [] : [{ member, deviation, kind }];
  });
  const passed = votes.filter(({ kind }) => kind === undefined);
  const verdictOf = (winners: readonly Vote[]): Verdict | undefined => {
    const [{ deviation } = {}] = winners;
    if (deviation === undefined || winners.some((vote) => vote.deviation !== deviation)) return undefined;
    const running = winners.filter(({ member }) => copies.get(member)?.isRunning === true);
    return { deviation, sources: running.map(({ member }) => member) };
  };

  const chosen = [...copies].filter(([, { choices }]) => choices.includes(version)).map(([member]) => member);
  if (chosen.length > 0) {
    // The result of a chosen copy is known once it has gone on.
    const winners = passed.filter(({ member }) => chosen.includes(member));
    return winners.length === chosen.length ? verdictOf(winners) : undefined;
  }
  for (const alike of Map.groupBy(votes, ({ deviation }) => deviation).values()) {
    const isMajority = 2 * alike.filter(({ member }) => voters.includes(member)).length > voters.length;
    if (isMajority && alike.some(({ kind }) => kind === undefined || kind === 'plain')) return verdictOf(alike);
  }
  return votes.every(({ kind }) => kind === undefined || kind === 'runtime') ? verdictOf(passed) : undefined;
}
