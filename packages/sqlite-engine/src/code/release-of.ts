import { createHash } from 'node:crypto';
import { type MigrationList, type Release, RELEASE_IDS_FROM, wordsOf } from '@flotilla/tenants/internal';
import type { TenantFunctions } from '../running/tenant-calls.js';
import { parametersOf, syntaxOf } from './function-text.js';
import { legacyIdOf } from './legacy-release-id.js';
import { sourceTokensOf } from './source-tokens.js';

/** What a program tells about its code, besides its functions. */
export interface CodeOrigin {
  /** The option `release`. */
  readonly name?: string | undefined;
  /** The URL of `module`, and the result of `digestOfOwnFiles`. */
  readonly module?: string | undefined;
  readonly files?: string | undefined;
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
  // Functions may come from a package, whose files do not count.
  const signatures = all.map((each) => [each.name, each.parameters]);
  const known = files ?? name;
  const code = digestOf([signatures, known ?? all.map(({ text }) => syntaxOf(text))]);
  return {
    ...list,
    id: RELEASE_IDS_FROM + digestOf([list.schema, list.migrations.map((each) => each.name), code, name]),
    legacyId: legacyIdOf(list.schema, all, module),
    name,
    code: known === undefined ? undefined : code,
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
