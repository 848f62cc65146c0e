import { isDeepStrictEqual } from 'node:util';
import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import { readTextFile } from '@flotilla/node/internal';
import { type DocumentNode, evaluate, parse } from '@humanwhocodes/momoa';

/** A member of the JSON object in a config file. */
export interface ConfigEntry {
  readonly name: string;
  readonly value: unknown;
  /** ≥ 1 */
  readonly line: number;
}

/**
 * Reads a config file: one JSON object, in which comments and trailing commas are allowed.
 *
 * @throws {FlotillaError} InvalidConfig with the line
 */
export async function readConfigFile(path: string): Promise<readonly ConfigEntry[]> {
  const text = await readTextFile(path).catch((cause: unknown) => {
    throw invalidConfigFile(`the file ${path} cannot be read: ${(cause as Error).message}`, cause);
  });
  const { body } = parseJson(text, path);
  if (body.type !== 'Object') throw invalidConfigFile(`the file ${path} must hold one JSON object`);
  const entries = new Map<string, ConfigEntry>();
  for (const { name: key, value: node, loc } of body.members) {
    const name = key.type === 'String' ? key.value : key.name;
    const { line } = loc.start;
    const value = evaluate(node);
    const former = entries.get(name);
    if (former !== undefined && !isDeepStrictEqual(former.value, value)) {
      throw invalidConfigFile(`"${name}" has two values in ${path}: in line ${former.line} and in line ${line}`);
    }
    entries.set(name, { name, value, line });
  }
  return [...entries.values()];
}

function parseJson(text: string, path: string): DocumentNode {
  try {
    return parse(text, { mode: 'jsonc', allowTrailingCommas: true });
  } catch (cause) {
    const { message, line } = cause as Error & { readonly line?: number };
    const place = line === undefined ? '' : `line ${line}: `;
    const hasBackslash = line !== undefined && text.split('\n')[line - 1]?.includes('\\') === true;
    const hint = hasBackslash ? ' In a Windows path, write each backslash twice, or use /' : '';
    // The library ends its messages with line and column.
    throw invalidConfigFile(
      `the file ${path} is not valid JSON: ${place}${withSigns(message.replace(/ \(\d+:\d+\)$/, ''))}${hint}`,
      cause,
    );
  }
}

/** The library names brackets and the like by its own words. */
function withSigns(message: string): string {
  const signs = { LBrace: '{', RBrace: '}', LBracket: '[', RBracket: ']', Colon: ':', Comma: ',' };
  return message.replace(/\b([LR]Br(?:ace|acket)|Colon|Comma)\b/g, (word) => `"${signs[word as keyof typeof signs]}"`);
}

function invalidConfigFile(reason: string, cause?: unknown): FlotillaError<'InvalidConfig'> {
  return invalidConfig('config', reason, { message: reason, cause });
}
