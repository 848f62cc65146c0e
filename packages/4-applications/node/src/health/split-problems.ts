import type { NodeReport } from '@flotilla/client';
import { type Problem, problem } from './problem.js';

/** Advice for the errors whose cause is known from their code. */
const ADVICE_BY_CODE: Readonly<Record<string, string>> = {
  StorageFull:
    'The group serves as before. Each voter needs space for a copy of the data that leaves: free or add disk space, or add servers.',
};

export function splitProblems(reports: readonly NodeReport[]): readonly Problem[] {
  return [...refusedSplits(reports), ...failedDeletions(reports)];
}

function failedDeletions(reports: readonly NodeReport[]): readonly Problem[] {
  const all = reports.flatMap(({ id, splitLeftovers = [] }) => splitLeftovers.map((each) => ({ ...each, id })));
  return Array.from(
    Map.groupBy(all, ({ group }) => group),
    ([group, failures]) => {
      const { code, reason } = failures[0] as (typeof all)[number];
      const message = `group ${group} cannot delete the data that a split has moved (${code}): ${reason}`;
      return problem('split_leftovers', message, { groups: [group], nodes: failures.map(({ id }) => id) });
    },
  );
}

/** Why splits did not begin: one problem for each group, unless another attempt has begun since. */
function refusedSplits(reports: readonly NodeReport[]): readonly Problem[] {
  const begun = new Set(reports.flatMap(({ splits = [] }) => splits).map(({ group }) => group));
  const refusals = new Map(reports.flatMap(({ splitRefusals = [] }) => splitRefusals).map((one) => [one.group, one]));
  return [...refusals.values()]
    .filter(({ group }) => !begun.has(group))
    .map(({ group, code, reason }) => {
      const advice = ADVICE_BY_CODE[code];
      return problem('split_refused', `a split of group ${group} did not begin (${code}): ${reason}`, {
        groups: [group],
        ...(advice !== undefined && { advice }),
      });
    });
}
