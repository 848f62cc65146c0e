// The problems of an application's releases: those that stay mixed, that are withdrawn, or that block groups.
import type { NodeReport } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import {
  type MemberDeploysReport,
  releaseTotals,
  type ReleaseTotals,
  rolloutTotals,
} from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { groupList, type Problem, problem, timeText } from './problem.js';
import type { TenantTotals } from './tenant-problems.js';
import { deploysIn, reportedIn } from './tenant-reports.js';

/** A deploy is expected to reach all members within this time (ms). */
const DEPLOY_MS = 30 * 60_000;
const FILES_SHOWN_MAX = 5;

type NameOf = (node: number) => string;

export function rolloutProblems(reports: readonly NodeReport[], nameOf: NameOf): readonly Problem[] {
  const byMachine = [...Map.groupBy(deploysIn(reports), ({ machine }) => machine)];
  return [
    ...blockedGroupProblems(reports),
    ...withdrawnProblems(reports, nameOf),
    ...refusedProblems(reports, nameOf),
    // The machines of a program have one release, so one problem says it for all.
    ...byMachine.flatMap(([machine, all]) => mixedProblems(machine, all, nameOf)).slice(0, 1),
  ];
}

/** For each member that has refused its release: the first reason. */
function refusedProblems(reports: readonly NodeReport[], nameOf: NameOf): Problem[] {
  return reports.flatMap((report) => {
    const { node = 0, release } = deploysIn([report]).find((each) => each.release?.reason !== undefined) ?? {};
    const message = `${nameOf(node)} is unready: ${release?.reason}`;
    return release === undefined ? [] : [problem('release_refused', message, { nodes: [node] })];
  });
}

/** What the status shows of the releases of typed machines. Undefined if the members run none. */
export function typedMachineTotals(
  reports: readonly NodeReport[],
): Pick<TenantTotals, 'releases' | 'rollout'> | undefined {
  const all = deploysIn(reports).filter(({ isTyped }) => isTyped);
  const rollout = rolloutTotals(all);
  return all.length === 0 ? undefined : { releases: releaseTotals(all), ...(rollout && { rollout }) };
}

/** At most one problem, for the groups of which only held or withdrawn members have a replica. */
export function blockedGroupProblems(reports: readonly NodeReport[]): Problem[] {
  const all = [...reportedIn(reports), ...deploysIn(reports)];
  const groups = rolloutTotals(all)?.blockedGroups ?? [];
  if (groups.length === 0) return [];
  const nodes = [
    ...new Set(all.flatMap(({ node, rollout }) => ((rollout?.blockedGroups.length ?? 0) > 0 ? [node] : []))),
  ];
  const message =
    `the calls in ${groupList(groups)} get no answers, because every replica that answers is on a member whose ` +
    'release is held or withdrawn. Start one of these members with the stable release, ' +
    'or run "flotilla release promote" or "flotilla release reinstate"';
  return [problem('release_blocks_groups', message, { nodes, groups })];
}

function withdrawnProblems(reports: readonly NodeReport[], nameOf: NameOf): Problem[] {
  // The standing is that of the whole member, so its other machines report it too.
  const withdrawn = deploysIn(reports).filter(
    ({ release, rollout }) =>
      release?.standing === 'withdrawn' &&
      rollout?.withdrawn.some((each) => each === release.id || each === release.name) === true,
  );
  return [...Map.groupBy(withdrawn, ({ release = {} }) => titleOf(release))].map(([title, members]) => {
    const nodes = [...new Set(members.map(({ node }) => node))];
    const message =
      `the release ${title} is withdrawn, but still on ${nodes.map(nameOf).join(', ')}. A member with that release ` +
      'votes, but runs no calls. Deploy another release there, or run "flotilla release reinstate"';
    return problem('release_withdrawn', message, { nodes });
  });
}

function mixedProblems(machine: string, all: readonly MemberDeploysReport[], nameOf: NameOf): Problem[] {
  const serving = all.filter(({ release }) => release?.state === 'accepted' && release.standing === undefined);
  const mixed = serving.flatMap(({ release }) => (release?.mixed ? [{ ...release, ...release.mixed }] : []));
  const idCount = (some: typeof mixed): number => new Set(some.map(({ id }) => id)).size;
  if (mixed.length === 0) return [];
  const [sharedName] = [...Map.groupBy(mixed, ({ name }) => name)].flatMap(([name, some]) =>
    name !== undefined && idCount(some) > 1 ? [name] : [],
  );
  const forMs = Math.max(...mixed.map((each) => each.forMs));
  if (sharedName === undefined && forMs < DEPLOY_MS) return [];
  const of = machine === DEFAULT_MACHINE ? '' : ` of ${shown(machine)}`;
  const finding =
    sharedName === undefined
      ? `the members have had different releases${of} for ${timeText(forMs)}`
      : `the release ${shown(sharedName)}${of} is not the same code on all members`;
  const files = [...new Set(mixed.flatMap((each) => each.files))].slice(0, FILES_SHOWN_MAX);
  const sentences = [
    `${finding}: ${membersText(releaseTotals(serving), nameOf)}`,
    ...(files.length === 0 ? [] : [`They differ in ${files.join(', ')}`]),
    ...(mixed.every(({ isOneBuild }) => isOneBuild) ? ['Only settings seem to differ, so no call is refused'] : []),
    "Finish the deploy, or read a computer's settings from the environment instead of importing them",
  ];
  return [problem('releases_mixed', sentences.join('. '), { nodes: serving.map(({ node }) => node) })];
}

/** One server's own view has only its own release. */
function membersText(releases: readonly ReleaseTotals[], nameOf: NameOf): string {
  const known = releases.map((release) => `${titleOf(release)} on ${release.nodes.map(nameOf).join(', ')}`);
  return [...known, ...(releases.length === 1 ? ['another release on other members'] : [])].join('; ');
}

function titleOf({ id = 'without an id', name }: Pick<ReleaseTotals, 'id' | 'name'>): string {
  return name === undefined ? id : `${shown(name)} (${id})`;
}
