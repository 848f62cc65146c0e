// Computers that run one build may each have their own settings file, which the code imports. Their releases then have
// different ids for good, although no deploy is under way.
import { type DeployedRelease, FUNCTIONS_FILE, OF_CALLER, type Release } from './release.js';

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
 * Whether two releases have the same name and code, apart from files that differ on every member.
 *
 * @param running The release of each member
 */
export function hasSameCode(one: DeployedRelease, other: DeployedRelease, running: readonly Release[]): boolean {
  const paths = differingFiles(one, other);
  // A release with too many files tells only a digest, which leaves out the packages.
  if (paths === undefined) return (one.files ?? other.files) !== undefined && one.code === other.code;
  if (one.name !== other.name || signaturesOf(one) !== signaturesOf(other)) return false;
  const all = running.map(digestsOf);
  const differsEverywhere = (path: string): boolean =>
    path !== FUNCTIONS_FILE &&
    all.length >= MEMBERS_MIN[haveTrustedName(one, other) ? 'withName' : 'withoutName'] &&
    new Set(all.map((digests) => digests.get(path))).size === all.length;
  return paths.every(differsEverywhere);
}

/** Whether two releases are one build, on computers that each have their own settings. Neither is then newer. */
export function isSameBuild(one: DeployedRelease, other: DeployedRelease, running: readonly Release[]): boolean {
  return haveSameMigrations(one, other) && differingFiles(one, other) !== undefined && hasSameCode(one, other, running);
}

/**
 * The same, or only their name says so, as for settings that differ by region. Both then run the same calls. But one
 * stays the newer, since a team may deploy by adding members, and never change the name.
 */
export function takesSameCalls(one: DeployedRelease, other: DeployedRelease, running: readonly Release[]): boolean {
  const isNamedAlike =
    haveTrustedName(one, other) &&
    differingFiles(one, other) !== undefined &&
    haveSameMigrations(one, other) &&
    outlineOf(one) === outlineOf(other);
  return isNamedAlike || sharesDefinition(one, other) || isSameBuild(one, other, running);
}

/**
 * Whether two programs, such as a web server and a worker, make the machine with one function. Only their entry points
 * differ, and the files that just one of them imports.
 */
function sharesDefinition(one: Release, other: Release): boolean {
  const [own, others] = [digestsOf(one), digestsOf(other)];
  return (
    one.name === other.name &&
    differingFiles(one, other)?.every((path) => path.endsWith(OF_CALLER) && own.has(path) !== others.has(path)) ===
      true &&
    haveSameMigrations(one, other)
  );
}

function haveTrustedName(one: DeployedRelease, other: DeployedRelease): boolean {
  return one.name !== undefined && one.name === other.name && one.hasKeptName !== true && other.hasKeptName !== true;
}

function haveSameMigrations(one: Release, other: Release): boolean {
  const namesOf = ({ migrations }: Release): string => JSON.stringify(migrations.map(({ name }) => name));
  return one.schema === other.schema && namesOf(one) === namesOf(other);
}

function digestsOf({ files = [] }: Release): Map<string, number> {
  return new Map(files.map(({ path, digest }) => [path, digest]));
}

function signaturesOf({ functions }: Release): string {
  return JSON.stringify(functions.map(({ name, parameters }) => [name, parameters]));
}

function outlineOf({ functions }: Release): string {
  return JSON.stringify(functions.map(({ name, parameters, words }) => [name, parameters, words]));
}
