// The id that Flotilla 0.9 gives a release. It must stay as it is, including the mistakes of its tokenizer.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { RELEASE_IDS_FROM } from '@flotilla/protocol/internal';
import { readablePathOf } from '@flotilla/source-files/internal';

const TOKEN =
  /\s+|\/\/[^\n]*|\/\*[^]*?\*\/|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`|[\p{L}\p{N}_$]+|\.{3}|=>|[^])/gu;
const PART_TOKENS = 1_024;

/** @param functions In the order of their names */
export function formerIdOf(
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
  // The tokens of a bundle would take many times its size, so they are joined as they come.
  const parts: string[] = [];
  let tokens: string[] = [];
  for (const [, token] of text.matchAll(TOKEN)) {
    if (token === undefined || /^[(){};,]$/.test(token)) continue;
    if (tokens.length === PART_TOKENS) {
      parts.push(tokens.join(' '));
      tokens = [];
    }
    tokens.push(/^['"]/.test(token) ? token.slice(1, -1) : token);
  }
  return [...parts, tokens.join(' ')].join(' ');
}
