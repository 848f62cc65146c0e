// What a cluster remembers of its deploys. Tenants are migrated at their next use, so their own histories cannot tell
// a migration that was taken back from one that was edited.
import { compareHistory, type MigrationIdentity } from './migration-identity.js';
import type { Release } from './release.js';

/** So many earlier releases are remembered. */
const RELEASES_MAX = 32;

/** It is stored as JSON. A later release may add fields. */
export interface DeployRecord {
  /** The number of the last deploy, and its release. */
  readonly deploy: number;
  readonly release: number;
  readonly schema: number;
  readonly migrations: readonly MigrationIdentity[];
  /** The migrations of earlier deploys that it lacks, each with the index that it had in its list. */
  readonly reverted: readonly (MigrationIdentity & { readonly position?: number })[];
  /** The schemas of earlier releases that have all its migrations. */
  readonly covering: readonly number[];
  /** The last releases, each with the number of its first deploy. */
  readonly firstDeploys: readonly (readonly [release: number, deploy: number])[];
  /** By node id: the release with which each member has last passed, and the number of that deploy. */
  readonly members: Readonly<Record<number, { readonly release: number; readonly deploy: number }>>;
}

/** Whether a release has a migration that the last deploy did not have, and that must therefore be tried. */
export function hasNewMigrations(record: DeployRecord | undefined, { schema, migrations }: Release): boolean {
  if (record === undefined) return true;
  const known = Map.groupBy(record.migrations, ({ id }) => id);
  return schema !== record.schema && migrations.some(({ id }) => known.get(id)?.pop() === undefined);
}

/** The number of a release's first deploy, if the record still has it. */
export function firstDeployOf(record: DeployRecord | undefined, release: Release): number | undefined {
  const firstDeploys = new Map<number | undefined, number>(record?.firstDeploys);
  return firstDeploys.get(release.id) ?? firstDeploys.get(legacyIdIn(record, release));
}

/**
 * The id under which members of Flotilla 0.9 run the same program, if any still does. An upgrade of Flotilla is no
 * deploy: it must neither move the calls to the upgraded members, nor refuse any.
 */
function legacyIdIn(record: DeployRecord | undefined, { legacyId }: Release): number | undefined {
  if (!Object.values(record?.members ?? {}).some(({ release }) => release === legacyId)) return undefined;
  const firstDeploys = record?.firstDeploys ?? [];
  const [, first] = firstDeploys.find(([id]) => id === legacyId) ?? [];
  // Only one release takes its place. A second one has changed what Flotilla 0.9 does not see.
  return firstDeploys.filter(([, deploy]) => deploy === first).length === 1 ? legacyId : undefined;
}

/** The record after a member has passed with a release. @param members The ids of all members */
export function withDeploy(
  record: DeployRecord | undefined,
  release: Release,
  { member, members }: { readonly member: number; readonly members: readonly number[] },
): DeployRecord {
  const isLastDeploy = record !== undefined && [release.id, legacyIdIn(record, release)].includes(record.release);
  const deploy = isLastDeploy ? record.deploy : (record?.deploy ?? 0) + 1;
  const earlier = [
    ...(record?.migrations ?? []).map((each, position) => ({ ...each, position })),
    ...(record?.reverted ?? []),
  ];
  const isSame = record?.schema === release.schema;
  const covering =
    record === undefined || hasNewMigrations(record, release)
      ? []
      : [...record.covering, ...(isSame ? [] : [record.schema])];
  const others = Object.entries(record?.members ?? {}).filter(([id]) => members.includes(Number(id)));
  return {
    deploy,
    release: release.id,
    schema: release.schema,
    migrations: release.migrations.map(({ label: _label, text: _text, ...identity }) => identity),
    reverted: compareHistory(earlier, release.migrations).unknown,
    covering: covering.slice(-RELEASES_MAX),
    firstDeploys: [
      ...(record?.firstDeploys ?? []).filter(([id]) => id !== release.id),
      [release.id, firstDeployOf(record, release) ?? deploy] as const,
    ].slice(-RELEASES_MAX),
    members: { ...Object.fromEntries(others), [member]: { release: release.id, deploy } },
  };
}
