// What operators have decided about the releases of a cluster's program. It is JSON in the directory keyspace.

/** Begin the keys of a machine's record of deploys, and of its record of calls. The name of the machine follows. */
export const RECORD_PREFIXES = {
  database: { deploys: 'deploys/', calls: 'calls/' },
  typed: { deploys: 'machine-deploys/', calls: 'machine-calls/' },
} as const;
export const ROLLOUT_KEY = 'rollout';

/** The ids of releases begin here. A call carries one in the place of a typed machine's version, which is lower. */
export const RELEASE_IDS_FROM: number = 2 ** 32;

export interface RolloutRecord {
  /** It rises with each change. */
  readonly version: number;
  /** Releases, each by its id as the status shows it, or by its name. */
  readonly withdrawn: readonly string[];
  /** While this is set, a release that is not stable runs only in these groups, and those split from them. */
  readonly canary?: {
    readonly groups: readonly number[];
    /** The ids of the stable releases. */
    readonly stable: readonly string[];
  };
}

/** For a cluster that has no such record. */
export const NO_ROLLOUT: RolloutRecord = { version: 0, withdrawn: [] };

/** Where a release stands in a rollout. */
export type ReleaseStanding = 'stable' | 'held' | 'withdrawn';

export function standingIn(
  { withdrawn, canary }: RolloutRecord,
  { id = '', name = id }: { readonly id?: string | undefined; readonly name?: string | undefined },
): ReleaseStanding {
  if (withdrawn.includes(id) || withdrawn.includes(name)) return 'withdrawn';
  return canary === undefined || canary.stable.includes(id) ? 'stable' : 'held';
}

/** The id of a release as the status shows it. */
export function shownReleaseId(id: number): string {
  return (id - RELEASE_IDS_FROM).toString(16).padStart(12, '0');
}
