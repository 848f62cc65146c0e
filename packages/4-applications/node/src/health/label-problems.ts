import type { GroupSummary, NodeReport } from '@flotilla/client';
import { domainRisks } from '@flotilla/routing/internal';
import { groupList, type Problem, problem } from './problem.js';

/** The nodes that have each value, by the name of the label. */
type LabelIndex = ReadonlyMap<string, ReadonlyMap<string, readonly number[]>>;

/** Shorter words differ by one letter on purpose. */
const TYPO_LENGTH_MIN = 4;

/** Failure domains whose loss would stop a group, and labels that look like mistakes. */
export function labelProblems(
  groups: readonly GroupSummary[],
  reports: readonly NodeReport[],
  nameOf: (node: number) => string,
): readonly Problem[] {
  const labels = new Map(reports.flatMap(({ id, labels: own }) => (id === 0 || own === undefined ? [] : [[id, own]])));
  const names = (nodes: readonly number[]): string => nodes.map(nameOf).join(', ');
  // One server does not know the labels of the others.
  if (labels.size < 2) return [];
  const index = indexOf(labels);
  const risks = domainRisks(withUnknownVoters(labels, groups), groups).map(({ domain, nodes, groups: stopped }) =>
    problem('failure_domain', `the loss of ${domain} (${names(nodes)}) would stop ${groupList(stopped)}`, {
      nodes,
      groups: stopped,
    }),
  );
  const missing = [...index].flatMap(([name, values]) => {
    const labelled = new Set([...values.values()].flat());
    const nodes = [...labels.keys()].filter((node) => !labelled.has(node));
    return nodes.length === 0 ? [] : problem('labels', `the label ${name} is missing on ${names(nodes)}`, { nodes });
  });
  const typos = [...index].flatMap(([name, values]) =>
    lookAlikes(values).map(([value, other]) => {
      const nodes = values.get(value) ?? [];
      return problem('labels', `${name}=${value} on ${names(nodes)} differs from ${name}=${other}: a typo?`, { nodes });
    }),
  );
  const byName = new Map([...index].map(([name, values]) => [name, [...values.values()].flat()]));
  const nameTypos = lookAlikes(byName).map(([name, other]) => {
    const nodes = byName.get(name) ?? [];
    return problem('labels', `the label ${name} on ${names(nodes)} differs from ${other}: a typo?`, { nodes });
  });
  return [...risks, ...typos, ...nameTypos, ...missing, ...preferenceProblems(groups, reports, names)];
}

/** A leader preference that differs between voters, or names a label that none of them has. */
function preferenceProblems(
  groups: readonly GroupSummary[],
  reports: readonly NodeReport[],
  names: (nodes: readonly number[]) => string,
): readonly Problem[] {
  const voterIds = new Set(groups.flatMap(({ voters }) => voters));
  const voters = reports.filter(({ id }) => voterIds.has(id));
  const preference = voters.find((voter) => voter.leaderPreference !== undefined)?.leaderPreference;
  if (preference === undefined) return [];
  const nodes = voters.filter((voter) => voter.leaderPreference?.join() !== preference.join()).map(({ id }) => id);
  if (nodes.length > 0)
    return [problem('labels', `the leader preference on ${names(nodes)} is not ${preference.join()}`, { nodes })];
  // A voter that did not answer may have the label.
  if (voters.length < voterIds.size) return [];
  return preference
    .filter((label) => !voters.some(({ labels }) => labels?.includes(label)))
    .map((label) => problem('labels', `the leader preference names ${label}, and no voter has that label`, {}));
}

/** A voter that does not answer still counts, as a domain of its own. */
function withUnknownVoters(
  labels: ReadonlyMap<number, readonly string[]>,
  groups: readonly GroupSummary[],
): ReadonlyMap<number, readonly string[]> {
  return new Map([...groups.flatMap(({ voters }) => voters.map((voter) => [voter, []] as const)), ...labels]);
}

function indexOf(labels: ReadonlyMap<number, readonly string[]>): LabelIndex {
  const index = new Map<string, Map<string, number[]>>();
  for (const [node, own] of labels) {
    for (const label of own) {
      const [name = '', value = ''] = label.split('=');
      const values = index.get(name) ?? new Map<string, number[]>();
      index.set(name, values.set(value, [...(values.get(value) ?? []), node]));
    }
  }
  return index;
}

/** Pairs of a word and a similar one that at least as many other nodes use. */
function lookAlikes(users: ReadonlyMap<string, readonly number[]>): readonly (readonly [string, string])[] {
  const words = [...users].sort(([, a], [, b]) => b.length - a.length);
  return words.flatMap(([word, nodes], place) => {
    const similar = words
      .slice(0, place)
      .find(([other, others]) => isTypoOf(word, other) && !others.some((node) => nodes.includes(node)));
    return similar === undefined ? [] : [[word, similar[0]] as const];
  });
}

/**
 * Other case or punctuation, swapped letters, or one letter more or less. Other digits or one other letter are
 * intended, as in `rack-1` and `rack-2`, or `eu-west-1a` and `eu-west-1b`.
 */
function isTypoOf(word: string, other: string): boolean {
  const numbers = (text: string): string => text.match(/\d+/g)?.join() ?? '';
  const letters = (text: string): string => text.toLowerCase().replaceAll(/[^a-z]/g, '');
  const [a, b] = [letters(word), letters(other)];
  if (numbers(word) !== numbers(other)) return false;
  if (a === b) return true;
  if (Math.max(a.length, b.length) < TYPO_LENGTH_MIN) return false;
  if (a.length === b.length) return a.split('').sort().join() === b.split('').sort().join();
  const [short, long] = a.length < b.length ? [a, b] : [b, a];
  return long.split('').some((_, at) => long.slice(0, at) + long.slice(at + 1) === short);
}
