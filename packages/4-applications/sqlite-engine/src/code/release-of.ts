import { createHash } from 'node:crypto';
import { type MigrationList, type Release, wordsOf } from '@flotilla/machine/internal';
import { RELEASE_IDS_FROM } from '@flotilla/protocol/internal';
import type { TenantFunctions } from '../running/tenant-calls.js';
import { parametersOf } from './function-text.js';
import { formerIdOf } from '../migrations/former-release-id.js';
import { type OwnFiles, sourceTokensOf, syntaxOf } from '@flotilla/source-files/internal';

/** What a program tells about its code, besides its functions. */
export interface CodeOrigin {
  /** The option `release`. */
  readonly name?: string | undefined;
  /** The URL of `module`, and its files. */
  readonly module?: string | undefined;
  readonly files?: OwnFiles | undefined;
}

/** What the other members learn of this member's code. */
export function releaseOf(
  list: MigrationList,
  { commands, queries }: TenantFunctions,
  { name, module, files }: CodeOrigin,
): Release {
  const all = Object.entries({ ...commands, ...queries })
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([key, run]) => ({ name: key, text: String(run), parameters: parametersOf(String(run)) }));
  const signatures = all.map((each) => [each.name, each.parameters]);
  const idOf = (code: number): number =>
    RELEASE_IDS_FROM + digestOf([list.schema, list.migrations.map((each) => each.name), code, name]);
  // The name does not decide alone, since a team may give the version of its package, and seldom change that.
  const digest = digestOf([signatures, files?.digest ?? all.map(({ text }) => syntaxOf(text))]);
  const ownCode = files?.digestWithoutPackages ?? name;
  const code = ownCode === undefined ? undefined : digestOf([signatures, ownCode]);
  // The id of a named release differs from its former ids, so that each member adds the name to a stored record.
  const id = idOf(name === undefined ? digest : digest + 1);
  return {
    ...list,
    id,
    formerIds: [idOf(code ?? digest), formerIdOf(list.schema, all, module)].filter((each) => each !== id),
    digest,
    name,
    files: files?.all,
    code,
    functions: all.map(({ text, ...outline }) => ({ ...outline, words: wordsInCode(text) })),
  };
}

function wordsInCode(source: string): string[] {
  const texts = sourceTokensOf(source).map(({ text }) => text);
  return wordsOf(texts.join(' '));
}

function digestOf(parts: readonly unknown[]): number {
  return createHash('sha256').update(JSON.stringify(parts)).digest().readUIntBE(0, 6);
}
