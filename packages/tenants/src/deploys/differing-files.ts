// Computers that run one build may each have their own settings file, which `module` imports. Their releases then have
// different ids for good, although no deploy is under way.
import type { DeployedRelease, Release } from './release.js';

/** On fewer members, a version of a file for each may be that many deploys which overlap. */
const MEMBERS_MIN = { withName: 3, withoutName: 4 };

/** The paths of the files and packages in which two releases differ. Undefined unless both tell their files. */
export function differingFiles(one: Release, other: Release): string[] | undefined {
  if (one.files === undefined || other.files === undefined) return undefined;
  const [own, others] = [digestsOf(one), digestsOf(other)];
  const unread = [...one.files, ...other.files].flatMap(({ path, digest }) => (digest === 0 ? [path] : []));
  const isUnread = (path: string): boolean =>
    unread.some((name) => path === name || path.includes(`node_modules/${name}/`));
  const paths = [...new Set([...own.keys(), ...others.keys()])];
  return paths.filter((path) => own.get(path) !== others.get(path) && !isUnread(path));
}

/**
 * Whether two releases have the same name, functions, files and packages, apart from settings files. A file has
 * settings if it differs on every member, or if it is JSON and the releases have a name that changes with each deploy.
 *
 * @param running The release of each member
 */
export function hasSameCode(one: DeployedRelease, other: DeployedRelease, running: readonly Release[]): boolean {
  const paths = differingFiles(one, other);
  // Flotilla 0.10 tells only a digest, which leaves out the packages.
  if (paths === undefined) return (one.files ?? other.files) !== undefined && one.code === other.code;
  if (one.name !== other.name || outlineOf(one) !== outlineOf(other)) return false;
  const hasName = one.name !== undefined && one.hasKeptName !== true && other.hasKeptName !== true;
  const all = running.map(digestsOf);
  const differsEverywhere = (path: string): boolean =>
    all.length >= MEMBERS_MIN[hasName ? 'withName' : 'withoutName'] &&
    new Set(all.map((digests) => digests.get(path))).size === all.length;
  return paths.every((path) => (hasName && path.endsWith('.json')) || differsEverywhere(path));
}

/** Whether two releases are one build, on computers with different settings. Neither is then newer. */
export function isSameBuild(one: DeployedRelease, other: DeployedRelease, running: readonly Release[]): boolean {
  const hasSameMigrations = migrationsOf(one) === migrationsOf(other);
  return hasSameMigrations && differingFiles(one, other) !== undefined && hasSameCode(one, other, running);
}

function digestsOf({ files = [] }: Release): Map<string, number> {
  return new Map(files.map(({ path, digest }) => [path, digest]));
}

function outlineOf({ functions }: Release): string {
  return JSON.stringify(functions.map(({ name, parameters }) => [name, parameters]));
}

function migrationsOf({ schema, migrations }: Release): string {
  return JSON.stringify([schema, migrations.map(({ name }) => name)]);
}
