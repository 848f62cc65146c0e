// How each command of an operator changes the record of a rollout, and when it is refused.
import { invalidArgument, shown } from '@flotilla/errors/internal';
import { type RolloutRecord, standingIn } from '@flotilla/protocol/internal';

const WITHDRAWN_MAX = 256;

/** The release of one machine on one member. */
export interface MemberRelease {
  readonly member: number;
  readonly machine: string;
  readonly id: string;
  readonly name?: string | undefined;
  /** False if the member does not answer, or if its release has not passed its check. */
  readonly isRunning: boolean;
  /** The ids of the releases of other members that differ from it only in settings files. */
  readonly sameBuild: readonly string[];
  /** The number of its first deploy, if it has had one. */
  readonly firstDeploy: number | undefined;
}

/** @param dataGroups In ascending order @throws {FlotillaError} InvalidArgument */
export function withHold(
  record: RolloutRecord,
  count: number,
  dataGroups: readonly number[],
  releases: readonly MemberRelease[],
): RolloutRecord {
  if (count >= dataGroups.length)
    throw invalidArgument('groups', `the canary must have fewer than all ${dataGroups.length} groups`);
  // The first group comes last, since it has the records of deploys. A child has a higher id than its parent, so no
  // group is chosen without the children that it has by now. But a new child must not displace a group that is held.
  const held = record.canary?.groups ?? [];
  const groups = [...dataGroups.filter((group) => !held.includes(group)), ...held].slice(-count);
  return { ...record, canary: { groups, stable: record.canary?.stable ?? stableAmong(record, releases) } };
}

function stableAmong(record: RolloutRecord, releases: readonly MemberRelease[]): string[] {
  const trusted = releases.filter((each) => standingIn(record, each) === 'stable');
  const stable = [...new Set(trusted.map(({ machine }) => machine))].flatMap((machine) => {
    const all = trusted.filter((each) => each.machine === machine);
    const running = all.filter(({ isRunning }) => isRunning);
    if (
      running.some(({ id, sameBuild }) => running.some((other) => other.id !== id && !sameBuild.includes(other.id)))
    ) {
      const reason = `the members have different releases (${namesOf(running)}), so none is the stable one`;
      throw invalidArgument('groups', `${reason}. Finish the deploy, or withdraw the new release`);
    }
    // A member may be down because of the very release that is to be held.
    const latest = Math.max(...running.map(({ firstDeploy = 0 }) => firstDeploy));
    return all.flatMap(({ id, isRunning, firstDeploy = Infinity }) => (isRunning || firstDeploy <= latest ? [id] : []));
  });
  if (stable.length === 0)
    throw invalidArgument('groups', 'no member that answers runs a release that could be stable');
  return [...new Set(stable)];
}

export function withoutHold({ version, withdrawn }: RolloutRecord): RolloutRecord {
  return { version, withdrawn };
}

/** @throws {FlotillaError} InvalidArgument */
export function withWithdrawn(
  record: RolloutRecord,
  release: string,
  releases: readonly MemberRelease[],
): RolloutRecord {
  if (record.withdrawn.includes(release)) return record;
  if (!releases.some(({ id, name }) => release === id || release === name))
    throw invalidArgument('release', `no member has the release ${shown(release)}; they have ${namesOf(releases)}`);
  if (record.withdrawn.length >= WITHDRAWN_MAX)
    throw invalidArgument(
      'release',
      `at most ${WITHDRAWN_MAX} releases can be withdrawn. Reinstate one that is long gone`,
    );
  const next = {
    ...record,
    withdrawn: [...new Set([...record.withdrawn, release, ...sameBuildAs(release, releases)])],
  };
  const canServe = (member: number): boolean =>
    releases.every((each) => each.member !== member || (each.isRunning && standingIn(next, each) === 'stable'));
  if (!releases.some(({ member }) => canServe(member))) {
    const reason = `no member would be left to run the calls without ${shown(release)}`;
    throw invalidArgument('release', `${reason}. First start one member with the previous release`);
  }
  return next;
}

/** @throws {FlotillaError} InvalidArgument */
export function withReinstated(
  record: RolloutRecord,
  release: string,
  releases: readonly MemberRelease[],
): RolloutRecord {
  // It may have been withdrawn by its name, and be given by its id, or the other way round.
  const running = releases.filter(({ id, name }) => release === id || release === name);
  const names = new Set([release, ...running.flatMap(({ id, name }) => [id, name, ...sameBuildAs(id, releases)])]);
  if (running.length === 0 && !record.withdrawn.includes(release))
    throw invalidArgument(
      'release',
      `${shown(release)} is not withdrawn; these are: ${record.withdrawn.map((each) => shown(each)).join(', ') || 'none'}`,
    );
  return { ...record, withdrawn: record.withdrawn.filter((each) => !names.has(each)) };
}

/** The other ids of one build. Two programs may share some machines, so all machines of both must agree. */
function sameBuildAs(id: string, releases: readonly MemberRelease[]): string[] {
  const names = (one: string, other: string): boolean =>
    releases.every((each) => each.id !== one || !each.isRunning || each.sameBuild.includes(other));
  const named = releases.flatMap((each) => (each.id === id ? each.sameBuild : []));
  return named.filter((other) => names(id, other) && names(other, id));
}

function namesOf(releases: readonly MemberRelease[]): string {
  return [...new Set(releases.map(({ id, name }) => (name === undefined ? id : `${shown(name)} (${id})`)))].join(', ');
}
