// Which copy counts when replicas differ. Copies are told apart by their deviations.
import type { CopyReport, Difference } from './copy-report.js';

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
  readonly kind: Difference['kind'] | undefined;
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
 * 2. the one that a majority has, unless all of them are unsure of it, or more members have another;
 * 3. one that was found to count before, or that has a deviation while all others have none, since only a verdict gives
 *    one;
 * 4. the only one that is left, if the other voters have lost their files;
 * 5. the author's, if only replicas with another SQLite differ from it, and no voter with its SQLite has yet to tell.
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
  const groups = [...Map.groupBy(votes, ({ deviation }) => deviation).values()];
  for (const alike of groups) {
    const isMajority = 2 * alike.filter(({ member }) => voters.includes(member)).length > voters.length;
    if (isMajority && isSure(alike) && groups.every(({ length }) => length <= alike.length)) return verdictOf(alike);
  }
  const deviating = votes.filter(({ deviation }) => deviation !== 0);
  // Without a copy that has none, the deviation may come from the verdict on an earlier write.
  const hasGoneOn = deviating.length < votes.length && deviating.every(({ kind }) => kind === undefined);
  const earlier =
    verdictOf(passed.filter(({ member }) => copies.get(member)?.upheld.includes(version) === true)) ??
    (hasGoneOn ? verdictOf(deviating) : undefined);
  if (earlier !== undefined) return earlier;
  const hasNoMoreToTell = (voter: number): boolean =>
    votes.some(({ member }) => member === voter) || copies.get(voter)?.isLost === true;
  if (groups.length === 1 && isSure(votes) && voters.every(hasNoMoreToTell)) return verdictOf(votes);
  const runtimes = passed.map(({ member }) => copies.get(member)?.runtime);
  const cannotObject = (voter: number): boolean =>
    hasNoMoreToTell(voter) || (copies.has(voter) && !runtimes.includes(copies.get(voter)?.runtime));
  const isExplained = votes.every(({ kind }) => kind === undefined || kind === 'runtime');
  return isExplained && voters.every(cannotObject) ? verdictOf(passed) : undefined;
}

function isSure(alike: readonly Vote[]): boolean {
  return alike.some(({ kind }) => kind === undefined || kind === 'plain');
}

/**
 * The members of release 0.7 from which a replica may be rebuilt without a verdict. They give no report, but one that
 * sends a snapshot has passed the entry. If it is not the author, two copies agree, which overrule one. The author
 * alone counts as in the last rule above.
 *
 * @param earlier Those that are connected
 */
export function sourcesOfEarlierRelease(
  { version, deviation, author }: Difference & { readonly author: number | undefined },
  copies: Copies,
  voters: readonly number[],
  earlier: readonly number[],
): readonly number[] {
  const alike = [...copies.values()].filter((copy) => deviationAt(version, copy) === deviation);
  const hasOtherSqlite = (voter: number): boolean => {
    const difference = copies.get(voter)?.difference;
    return difference?.version === version && difference.kind === 'runtime';
  };
  if (voters.every((voter) => voter === author || hasOtherSqlite(voter))) return earlier;
  return alike.length > 1 ? [] : earlier.filter((id) => id !== author);
}
