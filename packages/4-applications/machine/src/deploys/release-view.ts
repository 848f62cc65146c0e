// What follows for one group from the releases that the members have now.
import { hasSameCode, isSameBuild, takesSameCalls } from './differing-files.js';
import { includesAll } from './migration-identity.js';
import { type CallHistory, OlderCode } from './older-code.js';
import { type DeployedRelease, isNewer, type MigrationList } from './release.js';

/** A release that may have what this member's lacks. */
export interface NewerRelease {
  readonly release: DeployedRelease;
  /** Undefined if this member has the same code. */
  readonly olderCode: OlderCode | undefined;
  /** Its migrations, unless this member has them all, or the release is barred. */
  readonly given: MigrationList | undefined;
  /** The members that have it, or a still newer one. Empty if this member's release ranks higher all the same. */
  readonly members: readonly number[];
  /** Whether it is withdrawn, or held to other groups. Its calls then run on this member's code and schema. */
  readonly isBarred: boolean;
}

export interface ReleaseView {
  /** By their ids. The other releases that members have are not in it. */
  readonly newer: ReadonlyMap<number, NewerRelease>;
  /** The newest of those that the group may meet. */
  readonly newest: NewerRelease | undefined;
  /** One that would be newer if it were not barred. The canary may send its messages. */
  readonly barred: NewerRelease | undefined;
  /** A group that went to one of these would come back with the next call. */
  readonly olderMembers: readonly number[];
  /** By the id of each release that a member has: the first deploy of any that takes the same calls. */
  readonly firstDeploys: ReadonlyMap<number, number>;
}

export interface ViewParts {
  /** Undefined until it has passed its check. */
  readonly own: DeployedRelease | undefined;
  readonly others: readonly (readonly [member: number, release: DeployedRelease])[];
  /** Whether another member may run its code in the group. */
  readonly mayRun: (member: number) => boolean;
  readonly known: CallHistory;
  /** Whether the members have had different releases for longer than any deploy takes. */
  readonly staysMixed?: boolean;
  /** See `revertedTo`. */
  readonly revertsTo?: number | undefined;
}

export function viewOf({ own, others, mayRun, known, staysMixed, revertsTo }: ViewParts): ReleaseView {
  const running = [...(own === undefined ? [] : [own]), ...others.map(([, release]) => release)];
  const distinct = [...new Map(running.map((release) => [release.id, release])).values()];
  const firstDeploysBy = (isAlike: typeof isSameBuild): Map<number, number> =>
    new Map(
      distinct.map((release) => {
        const alike = distinct.filter((other) => other === release || isAlike(release, other, running));
        return [release.id, Math.min(...alike.map(({ firstDeploy }) => firstDeploy))];
      }),
    );
  const trusted = (release: DeployedRelease): DeployedRelease =>
    staysMixed === true ? { ...release, hasKeptName: false } : release;
  const haveSameCalls = (one: DeployedRelease, other: DeployedRelease): boolean =>
    takesSameCalls(trusted(one), trusted(other), running);
  const [builds, firstDeploys] = [firstDeploysBy(isSameBuild), firstDeploysBy(haveSameCalls)];
  const isOfOneBuild = (one: DeployedRelease, other: DeployedRelease): boolean =>
    builds.get(one.id) === builds.get(other.id);
  const isAhead = (one: DeployedRelease, other: DeployedRelease): boolean =>
    !isOfOneBuild(one, other) && isNewer(one, other);
  const fit = others.filter(([member]) => mayRun(member));
  const newer = new Map<number, NewerRelease>();
  if (own === undefined) return { newer, newest: undefined, barred: undefined, olderMembers: [], firstDeploys };
  for (const release of distinct.filter((each) => !isOfOneBuild(each, own))) {
    const given = includesAll(own.migrations, release.migrations) ? undefined : release;
    // When a deploy takes a migration back and adds code, each of the two releases has what the other lacks.
    const isBeside = given !== undefined || (release.firstDeploy > own.firstDeploy && release.schema !== own.schema);
    if (!isAhead(release, own) && !isBeside) continue;
    const isBarred = !fit.some(([, { id }]) => id === release.id);
    const holders = fit.filter(([, each]) => isOfOneBuild(each, release) || isAhead(each, release));
    newer.set(release.id, {
      release,
      olderCode:
        hasSameCode(own, release, running) || haveSameCalls(own, release)
          ? undefined
          : new OlderCode({ ...own, firstDeploy: revertsTo ?? own.firstDeploy }, release, known, !isBarred && !!given),
      given: isBarred ? undefined : given,
      members: isAhead(release, own) && !isBarred ? holders.map(([id]) => id) : [],
      isBarred,
    });
  }
  const newestOf = (all: readonly NewerRelease[]): NewerRelease | undefined =>
    all.reduce((best, each) => (best === undefined || isAhead(each.release, best.release) ? each : best), all[0]);
  return {
    newer,
    newest: newestOf([...newer.values()].filter(({ members }) => members.length > 0)),
    barred: newestOf([...newer.values()].filter(({ isBarred, release }) => isBarred && isAhead(release, own))),
    olderMembers: others.flatMap(([id, release]) => (isAhead(own, release) ? [id] : [])),
    firstDeploys,
  };
}
