import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type MigrationList, type Release, RELEASE_IDS_FROM, wordsOf } from '@flotilla/tenants/internal';
import type { TenantFunctions } from '../running/tenant-calls.js';
import { parametersOf, plainTextOf } from './function-text.js';

/**
 * What the other members learn of this member's code.
 *
 * @param module Its URL. Without it, a change that is only in a helper function or behind a wrapper does not show
 */
export function releaseOf(list: MigrationList, { commands, queries }: TenantFunctions, module?: string): Release {
  const all = Object.entries({ ...commands, ...queries }).sort(([one], [other]) => (one < other ? -1 : 1));
  const texts = all.map(([name, run]) => ({
    name,
    text: plainTextOf(String(run)),
    parameters: parametersOf(String(run)),
  }));
  const digest = createHash('sha256')
    .update(JSON.stringify([list.schema, texts, module && textOf(module)]))
    .digest();
  return {
    ...list,
    id: RELEASE_IDS_FROM + digest.readUIntBE(0, 6),
    functions: texts.map(({ name, text, parameters }) => ({ name, parameters, words: wordsOf(text) })),
  };
}

/**
 * Empty for a module that is not a file, such as one with an `https:` URL. If a file is missing, its import reports
 * that.
 */
function textOf(module: string): string {
  try {
    return plainTextOf(readFileSync(new URL(module), 'utf8'));
  } catch {
    return '';
  }
}
