// A release is the code that one member runs. Each typed machine and database has its own part of it: its functions,
// the files that define it, and its migrations. All parts have the id of the whole program.
import { type Codec, flag, list, struct, trailing, u32, utf8, varint } from '@flotilla/bytes/internal';
import { includesAll, type MigrationIdentity } from './migration-identity.js';

/** More than a call can have. */
export const ANY_PARAMETERS: number = 2 ** 30;

/** Among the files of a release, it stands for the text of the functions, which a program may choose at its start. */
export const FUNCTIONS_FILE = 'the text of its functions';

/** Ends the path of a file that has none of the machine's functions, and only leads to the call that defines it. */
export const OF_CALLER = ' (of the calling program)';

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
  /** After the state or `db`. With a rest parameter, `ANY_PARAMETERS`. */
  readonly parameters: number;
  /** See `wordsOf`. They rank two releases. */
  readonly words: readonly string[];
}

/** A file by its path from the folder of the definition, or a package by its name. */
export interface ReleaseFile {
  readonly path: string;
  /** 0 for a package that this member may not read. */
  readonly digest: number;
}

export interface Release extends MigrationList {
  /** A digest of the migrations, the code and the name of all machines of the program. */
  readonly id: number;
  /** The other ids under which a stored record may have the same program. Only its own member knows them. */
  readonly formerIds?: readonly number[];
  /** A digest of this machine's code, if Flotilla can see all of it. Only its own member knows it. */
  readonly digest?: number | undefined;
  /** The option `release`. */
  readonly name?: string | undefined;
  /** The files of this machine, and the packages that those import. */
  readonly files?: readonly ReleaseFile[] | undefined;
  /** A digest of the code without its packages. It is compared if the files are too many to tell. */
  readonly code?: number | undefined;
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
  /** Whether its member had other code under the same name before. The name then says nothing about the build. */
  readonly hasKeptName?: boolean;
}

const texts = /* @__PURE__ */ list(/* @__PURE__ */ utf8());
export const DEPLOYED_RELEASE: Codec<DeployedRelease> = /* @__PURE__ */ (() =>
  struct<Omit<DeployedRelease, 'formerIds' | 'digest' | 'name' | 'files' | 'hasKeptName'>>({
    id: varint,
    deploy: varint,
    firstDeploy: varint,
    reverted: texts,
    schema: u32,
    migrations: list(
      struct<Omit<MigrationScript, 'lacksHeader'>>({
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
    code: trailing(varint),
  }))();

/**
 * Calls go to the newer of two releases. Every member must rank them alike, or two leaders
 * would hand a group back and forth.
 */
export function isNewer(one: DeployedRelease, other: DeployedRelease): boolean {
  return one.id !== other.id && newerOf(one, other) === one;
}

/** The first rule that applies decides. Undefined for one program under two versions of Flotilla. */
function newerOf(one: DeployedRelease, other: DeployedRelease): DeployedRelease | undefined {
  if (one.firstDeploy === other.firstDeploy) return undefined;
  const [earlier, later] = one.firstDeploy < other.firstDeploy ? [one, other] : [other, one];
  const addsMigrations = !includesAll(earlier.migrations, later.migrations);
  const lacksMigrations = !includesAll(later.migrations, earlier.migrations);
  // 1. The calls of a release with more migrations need them, and older code can run on them.
  if (addsMigrations && !lacksMigrations) return later;
  // 2. The same holds while a migration is taken back, unless the later release also adds to the code.
  if (lacksMigrations && !addsMigrations) return onlyAdds(later, earlier, hasMoreCode) ? later : earlier;
  // 3. A team that goes back to functions or arguments that it had removed gets them at once.
  const isGoingBack = earlier.deploy > later.deploy;
  if (isGoingBack && onlyAdds(earlier, later, takesMore)) return earlier;
  // 4. Otherwise the release that was first deployed later is newer, also while the team goes back.
  return later;
}

function onlyAdds(one: Release, other: Release, hasMore: (one: Release, other: Release) => boolean): boolean {
  return hasMore(one, other) && !hasMore(other, one);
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

/** The name of a column or a property, as `wordsOf` spells it. */
export function wordOf(name: string = ''): string {
  return wordsOf(name).join('');
}
