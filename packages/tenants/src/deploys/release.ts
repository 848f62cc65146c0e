// A release is the code that one member runs: its migrations, commands and queries.
import { type Codec, flag, list, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { includesAll, type MigrationIdentity } from './migration-identity.js';

/** The ids of releases begin here. A call carries one in the place of a typed machine's version, which is lower. */
export const RELEASE_IDS_FROM: number = 2 ** 32;

/** More than a call can have. */
export const ANY_PARAMETERS: number = 2 ** 30;

/** A migration, as any member can run it. */
export interface MigrationScript extends MigrationIdentity {
  /** For messages: its place in the option, or its file. */
  readonly label: string;
  /** What a history stores of it: a header in comments, and the SQL. */
  readonly text: string;
}

/** The migrations of a release. */
export interface MigrationList {
  /** A checksum of their text, which the record of a tenant keeps. It is never 0. */
  readonly schema: number;
  readonly migrations: readonly MigrationScript[];
}

/** What the text of a command or a query tells about the arguments that it takes. */
export interface FunctionOutline {
  readonly name: string;
  /** After `db`. With a rest parameter, `ANY_PARAMETERS`. */
  readonly parameters: number;
  /** See `wordsOf`. */
  readonly words: readonly string[];
}

export interface Release extends MigrationList {
  /** A digest of the migrations, and of the text of the functions. */
  readonly id: number;
  readonly functions: readonly FunctionOutline[];
}

/** A release that has passed its check. */
export interface DeployedRelease extends Release {
  /** A later deploy has a higher one. */
  readonly deploy: number;
  /** That of its first deploy, which is lower if the team has gone back to it. */
  readonly firstDeploy: number;
  /** The ids of the migrations that the cluster had taken back by then. */
  readonly reverted: readonly string[];
}

const texts = list(utf8());
export const DEPLOYED_RELEASE: Codec<DeployedRelease> = struct<DeployedRelease>({
  id: varint,
  deploy: varint,
  firstDeploy: varint,
  reverted: texts,
  schema: u32,
  migrations: list(
    struct<Omit<MigrationScript, 'isLegacy'>>({
      id: utf8(),
      otherIds: texts,
      name: utf8(),
      hasBareMark: flag,
      reverts: texts,
      schemaChanges: texts,
      tables: texts,
      label: utf8(),
      text: utf8(),
    }),
  ),
  functions: list(struct<FunctionOutline>({ name: utf8(), parameters: varint, words: texts })),
});

/**
 * More migrations make a release newer, also while it is being taken back: its calls need them, and older code can run
 * on them. So two releases never take a group from each other in turns.
 */
export function isNewer(one: DeployedRelease, other: DeployedRelease): boolean {
  if (one.id === other.id) return false;
  const hasAll = includesAll(one.migrations, other.migrations);
  const isLater = one.firstDeploy > other.firstDeploy;
  if (hasAll !== includesAll(other.migrations, one.migrations)) {
    // A new release may take a migration back, and add to the code.
    const [more, fewer] = hasAll ? [one, other] : [other, one];
    return hasAll !== (hasAll !== isLater && hasMoreCode(fewer, more) && !hasMoreCode(more, fewer));
  }
  if (isLater === one.deploy > other.deploy) return isLater;
  // The team is going back. The later code stays newer, unless it has only taken functions or arguments away.
  const [later, earlier] = isLater ? [one, other] : [other, one];
  return isLater !== (takesMore(earlier, later) && !takesMore(later, earlier));
}

/** Whether a release has a function or an argument that another lacks. */
function takesMore({ functions }: Release, other: Release): boolean {
  const known = new Map(other.functions.map(({ name, parameters }) => [name, parameters]));
  return functions.some(({ name, parameters }) => parameters > (known.get(name) ?? -1));
}

/** The same, or a name that the other's function lacks. */
function hasMoreCode(one: Release, other: Release): boolean {
  const known = new Map(other.functions.map(({ name, words }) => [name, words]));
  const hasNewWord = ({ name, words }: FunctionOutline): boolean =>
    words.some((word) => !known.get(name)?.includes(word));
  return takesMore(one, other) || one.functions.some(hasNewWord);
}

/** The names in a text of JavaScript or SQL, so that `phoneNumber` and `phone_number` are equal. */
export function wordsOf(text: string): string[] {
  return [...new Set((text.match(/[\p{L}\p{N}_$]+/gu) ?? []).map((word) => word.replaceAll('_', '').toLowerCase()))];
}
