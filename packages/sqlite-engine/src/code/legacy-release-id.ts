// The id that Flotilla 0.9 gives a release. It must stay as it is, including the mistakes of its tokenizer.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { RELEASE_IDS_FROM } from '@flotilla/tenants/internal';
import { readablePathOf } from './readable-files.js';

const TOKEN =
  /\s+|\/\/[^\n]*|\/\*[^]*?\*\/|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`|[\p{L}\p{N}_$]+|\.{3}|=>|[^])/gu;

/** @param functions In the order of their names */
export function legacyIdOf(
  schema: number,
  functions: readonly { readonly name: string; readonly text: string; readonly parameters: number }[],
  module: string | undefined,
): number {
  const texts = functions.map(({ name, text, parameters }) => ({ name, text: plainTextOf(text), parameters }));
  const path = module && readablePathOf(module);
  const ofModule = module && plainTextOf(path === undefined ? '' : readFileSync(path, 'utf8'));
  const digest = createHash('sha256')
    .update(JSON.stringify([schema, texts, ofModule]))
    .digest();
  return RELEASE_IDS_FROM + digest.readUIntBE(0, 6);
}

function plainTextOf(text: string): string {
  return Array.from(text.matchAll(TOKEN))
    .flatMap(([, token]) => (token === undefined || /^[(){};,]$/.test(token) ? [] : token))
    .map((token) => (/^['"]/.test(token) ? token.slice(1, -1) : token))
    .join(' ');
}
