// A program has one release, which covers all its typed machines and databases.
import { utf8Encode } from '@flotilla/bytes/internal';
import { badArgument } from '@flotilla/errors/internal';
import { RELEASE_IDS_FROM } from '@flotilla/protocol/internal';
import { sha256 } from '@noble/hashes/sha2.js';
import { versionsOf } from '../define-machine.js';
import { definingFilesOf } from '../defining-files.js';
import { parametersInText, withoutComments } from '../instance/parameters.js';
import type { AnyMachine } from '../machine-types.js';
import {
  ANY_PARAMETERS,
  FUNCTIONS_FILE,
  type FunctionOutline,
  type Release,
  type ReleaseFile,
  wordsOf,
} from './release.js';

const NAME_LENGTH_MAX = 128;
const DIGEST_BYTES = 6;

/** What a member has found out about the code of one machine. */
export interface CodeFiles {
  /** The files that define it, and all that those import. `FUNCTIONS_FILE` is among them. */
  readonly files: readonly ReleaseFile[];
  /** Why they may not be all of its code; undefined if they are. */
  readonly unseen: string | undefined;
}

/** One typed machine or database of a program. */
export interface ProgramPart {
  readonly code: CodeFiles;
  /** For a typed machine. */
  readonly machine?: AnyMachine;
  /** For a database: the release of its SQL alone. */
  readonly sql?: Release;
}

/** The release of each machine, all with one id. @param given The option `release` of the program */
export function releasesOfProgram(parts: ReadonlyMap<string, ProgramPart>, given?: string): Map<string, Release> {
  const sorted = [...parts].toSorted(([one], [other]) => (one < other ? -1 : 1));
  const name = given ?? sorted.map(([, { sql }]) => sql?.name).find((each) => each !== undefined);
  const all = sorted.map(([machine, part]) => [machine, partOfRelease(part, name)] as const);
  const facts = all.map(([machine, part]) => {
    const migrations = part.migrations.map((each) => each.name);
    return [machine, part.schema, migrations, part.code, part.name];
  });
  const id = RELEASE_IDS_FROM + digestOf([facts, name]);
  return new Map(all.map(([machine, part]) => [machine, { ...part, id }]));
}

function partOfRelease({ code, machine, sql }: ProgramPart, name: string | undefined): Omit<Release, 'id'> {
  // Without `module`, the engine has seen no file, and a helper that only the migrations imply may have changed too.
  const ofSql = sql === undefined ? [] : (sql.files ?? [{ path: 'its migrations', digest: sql.schema }]);
  const files = [...new Map([...ofSql, ...code.files].map((file) => [file.path, file])).values()];
  const digest = digestOf(files.map((file) => file.digest));
  return {
    ...(sql === undefined
      ? { schema: 1, migrations: [], functions: machine === undefined ? [] : outlinesOf(machine) }
      : { ...sql, formerIds: [sql.id, ...(sql.formerIds ?? [])] }),
    name: sql?.name ?? name,
    files,
    code: digest,
    digest: code.unseen === undefined ? digest : undefined,
  };
}

/** The commands and queries of one version of a typed machine. */
export function outlinesOf({ commands, queries }: Pick<AnyMachine, 'commands' | 'queries'>): FunctionOutline[] {
  return Object.entries({ ...commands, ...queries })
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, run]) => outlineOf(name, run, 1));
}

/** @param skipped The parameters before those of the arguments */
export function outlineOf(name: string, run: object, skipped: number): FunctionOutline {
  const text = Function.prototype.toString.call(run);
  const parameters = Math.min(ANY_PARAMETERS, Math.max(0, parametersInText(text) - skipped));
  return { name, parameters, words: wordsOf(withoutComments(text)) };
}

/** The text of each function in all versions of a machine, after its name. */
export function functionTextsOf(machine: AnyMachine): (readonly [name: string, text: string])[] {
  return versionsOf(machine).flatMap(({ version, initial, migrate, commands, queries, effects, indexes }) =>
    Object.entries({ version: { initial, migrate }, commands, queries, effects, indexes }).flatMap(([kind, all = {}]) =>
      Object.entries<unknown>(all)
        .flatMap(([name, run]) =>
          typeof run === 'function' ? [[`${version} ${kind} ${name}`, String(run)] as const] : [],
        )
        .toSorted(([one], [other]) => (one < other ? -1 : 1)),
    ),
  );
}

/** For members that run in one process. There, a path stands for the content of its file. */
export function codeInProcess(machine: AnyMachine): CodeFiles {
  const paths = [...new Set(versionsOf(machine).flatMap(definingFilesOf))];
  const functions = { path: FUNCTIONS_FILE, digest: digestOf([functionTextsOf(machine), paths]) };
  return { files: [functions], unseen: undefined };
}

/** Reads the option `release`. @throws {FlotillaError} InvalidArgument */
export function releaseNameOf(release: unknown): string | undefined {
  if (release === undefined || release === '') return undefined;
  const name = typeof release === 'number' ? String(release) : release;
  if (typeof name === 'string' && name.length <= NAME_LENGTH_MAX) return name;
  throw badArgument('release', `be a text of at most ${NAME_LENGTH_MAX} characters`, release);
}

/** A whole number below 2^48. */
export function digestOf(parts: readonly unknown[]): number {
  const bytes = sha256(utf8Encode(JSON.stringify(parts))).subarray(0, DIGEST_BYTES);
  return bytes.reduce((number, byte) => 256 * number + byte, 0);
}
