// What a cluster remembers of its deploys. Tenants are migrated at their next use, so their own histories cannot tell
// a migration that was taken back from one that was edited.
import { formerIdIn } from '../migrations/former-release-id.js';
import { compareHistory, type MigrationIdentity } from './migration-identity.js';
import type { Release } from './release.js';

/** So many earlier releases are remembered. */
const RELEASES_MAX = 32;

/** A migration, as the record has it. */
export interface RecordedMigration extends MigrationIdentity {
  /** The id and the name of each text that it had before an edit. Tenants may have run those. */
  readonly earlier?: readonly (readonly [id: string, name: string])[];
}

/** It is stored as JSON. A stored record may lack the optional fields. */
export interface DeployRecord {
  /** The number of the last deploy, and its release. */
  readonly deploy: number;
  readonly release: number;
  readonly schema: number;
  readonly migrations: readonly RecordedMigration[];
  /** The migrations of earlier deploys that it lacks, each with the index that it had in its list. */
  readonly reverted: readonly (RecordedMigration & { readonly position?: number })[];
  /** The schemas of earlier releases that have all its migrations. */
  readonly covering: readonly number[];
  /** The last releases, each with the number of its first deploy. */
  readonly firstDeploys: readonly (readonly [release: number, deploy: number])[];
  /** The digest of the code of the last releases, each with the number of its first deploy. */
  readonly digests?: readonly (readonly [digest: number, deploy: number])[];
  /** The first deploys of the releases that members have gone back from, were withdrawn, or most never had. */
  readonly takenBack?: readonly number[];
  /** For a typed machine: the names of its commands. */
  readonly commands?: readonly string[];
  /** By node id: the release with which each member has last passed, and the number of that deploy. */
  readonly members: Readonly<Record<number, MemberDeploy>>;
}

interface MemberDeploy {
  readonly release: number;
  readonly deploy: number;
  /** The option `release`. See `DeployedRelease` for the other field. */
  readonly name?: string | undefined;
  readonly hasKeptName?: true;
}

/** Whether a release has a migration that the last deploy did not have, and that must therefore be tried. */
export function hasNewMigrations(record: DeployRecord | undefined, release: Release): boolean {
  return record === undefined || (release.schema !== record.schema && newMigrationsOf(record, release).length > 0);
}

/** The indexes of the migrations whose texts the last deploy did not have. */
export function newMigrationsOf(record: DeployRecord, { migrations }: Release): number[] {
  const known = Map.groupBy(record.migrations, ({ id }) => id);
  return migrations.flatMap(({ id }, at) => (known.get(id)?.pop() === undefined ? [at] : []));
}

/** By the index of each migration of a release: what the record knows of it, unless it is new. */
export function recordedMigrationsOf(
  record: DeployRecord | undefined,
  { migrations }: Release,
): ReadonlyMap<number | undefined, RecordedMigration> {
  const history = [...(record?.migrations ?? []), ...(record?.reverted ?? [])];
  const { done, unknown } = compareHistory(history, migrations);
  return new Map(history.filter((each) => !unknown.includes(each)).map((each, at) => [done[at], each]));
}

function withEarlierTexts(identity: MigrationIdentity, before: RecordedMigration | undefined): RecordedMigration {
  const isEdit = before !== undefined && before.id !== identity.id;
  const texts = [...(before?.earlier ?? []), ...(isEdit ? [[before.id, before.name] as const] : [])];
  const earlier = texts.filter(([id]) => id !== identity.id);
  return earlier.length === 0 ? identity : { ...identity, earlier };
}

/** The number of a release's first deploy, if the record still has it. */
export function firstDeployOf(record: DeployRecord | undefined, release: Release): number | undefined {
  const firstDeploys = new Map<number | undefined, number>(record?.firstDeploys);
  return firstDeploys.get(release.id) ?? firstDeploys.get(formerIdIn(record, release));
}

/** Whether the cluster has never run a release, also not under an earlier Flotilla. */
export function isNewDeploy({ firstDeploys }: DeployRecord, { id, formerIds = [] }: Release): boolean {
  return !firstDeploys.some(([known]) => known === id || formerIds.includes(known));
}

/**
 * The first deploy of the release on which a new one builds. That is the one which most members have, since the team
 * may have gone back from later ones.
 */
export function baseOf(record: DeployRecord): number {
  const byRelease = new Map(record.firstDeploys);
  const ofMembers = Object.values(record.members)
    .map(({ release, deploy }) => byRelease.get(release) ?? deploy)
    .toSorted((one, other) => one - other);
  const usual = ofMembers[Math.floor((ofMembers.length - 1) / 2)] ?? 0;
  return revertedTo(record, usual) ?? usual;
}

/**
 * A commit that reverts has the files of an earlier release under a new name. It knows only the calls of that release.
 * Returns the first deploy of that one, if the release with this first deploy is such a commit.
 */
export function revertedTo({ digests = [] }: Pick<DeployRecord, 'digests'>, firstDeploy: number): number | undefined {
  const earlier = digests.filter(([, deploy]) => deploy <= firstDeploy).toSorted((one, other) => one[1] - other[1]);
  const [own, ownDeploy] = earlier.at(-1) ?? [];
  if (ownDeploy !== firstDeploy) return undefined;
  const other = earlier.findLastIndex(([digest]) => digest !== own);
  // The releases right before it may have the same files, and differ in what Flotilla does not see.
  const [, alike] = (other === earlier.length - 2 && earlier.slice(0, -1).findLast(([digest]) => digest === own)) || [];
  return alike === undefined ? undefined : (revertedTo({ digests }, alike) ?? alike);
}

/** The member that makes a deploy. */
interface Deployer {
  readonly member: number;
  /** The ids of all members. */
  readonly members: readonly number[];
  /** Whether the release that it had before is withdrawn. */
  readonly wasWithdrawn?: boolean;
}

/** The record after a member has passed with a release. */
export function withDeploy(
  record: DeployRecord | undefined,
  release: Release,
  { member, members, wasWithdrawn = false }: Deployer,
): DeployRecord {
  const isLastDeploy = record !== undefined && [release.id, formerIdIn(record, release)].includes(record.release);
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
  const recorded = recordedMigrationsOf(record, release);
  const firstDeploy = firstDeployOf(record, release) ?? deploy;
  const { name } = release;
  const hasKeptName = name !== undefined && record?.members[member]?.name === name;
  const digests = [
    ...(record?.digests ?? []).filter(([, each]) => each !== firstDeploy),
    // Where Flotilla cannot see the code, a helper may have changed although no digest has.
    [(release.files && release.digest) ?? release.id, firstDeploy] as const,
  ].slice(-RELEASES_MAX);
  const [, left = 0] = record?.firstDeploys.find(([id]) => id === record.members[member]?.release) ?? [];
  const isLeftBehind = wasWithdrawn || left > (revertedTo({ digests }, firstDeploy) ?? firstDeploy);
  // The members of a release may have been removed or replaced, so that none has gone back from it.
  const base = record !== undefined && isNewDeploy(record, release) ? baseOf(record) : Infinity;
  const skipped = record?.firstDeploys.map(([, each]) => each).filter((each) => each > base) ?? [];
  const takenBack = new Set([...(record?.takenBack ?? []), ...skipped, ...(isLeftBehind ? [left] : [])]);
  takenBack.delete(firstDeploy);
  return {
    deploy,
    release: release.id,
    schema: release.schema,
    migrations: release.migrations.map(({ label: _label, text: _text, ...identity }, at) =>
      withEarlierTexts(identity, recorded.get(at)),
    ),
    reverted: compareHistory(earlier, release.migrations).unknown,
    covering: covering.slice(-RELEASES_MAX),
    firstDeploys: [
      ...(record?.firstDeploys ?? []).filter(([id]) => id !== release.id),
      [release.id, firstDeploy] as const,
    ].slice(-RELEASES_MAX),
    digests,
    ...(takenBack.size > 0 && { takenBack: [...takenBack].slice(-RELEASES_MAX) }),
    members: {
      ...Object.fromEntries(others),
      [member]: { release: release.id, deploy, name, ...(hasKeptName && { hasKeptName }) },
    },
  };
}
