import { printable } from '../log/printable.js';
import { ADVICE } from './advice.js';
import { type ProblemKind, SEVERITIES } from './problem-kinds.js';

/** A finding about the health of a cluster. */
export interface Problem {
  readonly kind: ProblemKind;
  readonly severity: (typeof SEVERITIES)[ProblemKind];
  /** One printable line. */
  readonly message: string;
  /** What heals by itself, and what to do. */
  readonly advice: string;
  readonly nodes: readonly number[];
  readonly groups: readonly number[];
}

/** A problem, with the nodes and groups that it is about. Its advice is that of its kind, unless it has its own. */
export function problem(
  kind: ProblemKind,
  message: string,
  { nodes = [], groups = [], advice = ADVICE[kind] }: Partial<Pick<Problem, 'nodes' | 'groups' | 'advice'>> = {},
): Problem {
  return { kind, severity: SEVERITIES[kind], message: printable(message), advice, nodes, groups };
}

/** A time in few words, rounded up to seconds, or to the nearest minute, hour or day. */
export function timeText(ms: number): string {
  if (ms >= 3 * 86_400_000) return `${Math.round(ms / 86_400_000)} days`;
  if (ms >= 3 * 3_600_000) return `${Math.round(ms / 3_600_000)} h`;
  return ms < 120_000 ? `${Math.ceil(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}

/** `group 1`, or `groups 1-3 5`. */
export function groupList(groups: readonly number[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${numberRanges(groups)}`;
}

/** Ascending whole numbers in few words: `0-8`, `1 3-5`. */
export function numberRanges(numbers: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const number of numbers) {
    const last = ranges.at(-1);
    if (last !== undefined && last[1] + 1 === number) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges
    .map(([first, last]) =>
      first === last ? `${first}` : first + 1 === last ? `${first} ${last}` : `${first}-${last}`,
    )
    .join(' ');
}
