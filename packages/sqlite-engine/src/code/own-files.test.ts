import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { digestOfOwnFiles } from './own-files.js';
import { sourceTokensOf } from './source-tokens.js';

const MODULE = `\uFEFF// import './commented.ts';\r
@decorated class Guest { half = this.size! / 2; }
import { unused } from './lib/unused.js';
import type { A } from './types.ts';
import { type B, type C } from '#types';
import data, { type D } from './data.json' with { type: 'json' };
export * from '#alias';
import './effect.ts';
import 'package'; import 'flotilla/sqlite'; import 'cached';
const text = "import './quoted.ts'", late = () => require('./late');
await import('./' + 'computed.ts');`;
/** What Node would report. Deno leaves out the first two. */
const RESOLVED = {
  './lib/unused.js': 'lib/unused.ts',
  '#types': 'aliased-types.ts',
  '#alias': 'aliased.ts',
  package: 'node_modules/package/index.js',
  'flotilla/sqlite': 'clone/sqlite.js',
  cached: 'deno/npm/registry/cached/1.2.3/index.js',
  './computed.ts': 'computed.ts',
};
const OWN = 'hotel.ts lib/unused.ts deep.ts data.json aliased.ts effect.ts late/index.js computed.ts'.split(' ');
const OTHERS = ['commented.ts', 'quoted.ts', 'types.ts', ...Object.values(RESOLVED).filter((at) => !OWN.includes(at))];

/** Each call has another folder. */
function digestWith(changed: string | undefined, resolved = Object.entries(RESOLVED)): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'own files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const texts: Record<string, string> = {
    'hotel.ts': MODULE,
    'lib/unused.ts': "import '../deep.ts'; import '../hotel.ts'",
  };
  for (const name of [...OWN, ...OTHERS]) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), (texts[name] ?? `// ${name}`) + (name === changed ? ' ' : ''));
  }
  const urlOf = (name: string): string => pathToFileURL(join(folder, name)).href;
  const parent = `${urlOf('hotel.ts')}?loader=${folder.length}`;
  const imports = resolved.map(([specifier, name]) => ({ parent, specifier, url: urlOf(name) }));
  return digestOfOwnFiles(urlOf('hotel.ts'), imports);
}

test("the digest changes with the application's own files, and with no others", () => {
  const first = digestWith(undefined);
  expect([...OWN, ...OTHERS].filter((name) => digestWith(name) !== first)).toEqual(OWN);
});

test('it depends neither on the unused imports that a runtime drops, nor on the order in which it loads files', () => {
  expect(digestWith(undefined, Object.entries(RESOLVED).slice(2).reverse())).toBe(digestWith(undefined));
});

test('a module that is not a file has no digest', () => {
  expect(digestOfOwnFiles('https://example.com/hotel.js', [])).toBeUndefined();
});

test('any text has tokens', () => {
  const text = fc.string({ unit: fc.constantFrom(...'(){}@#\'"`/*\\ \na1', '${', 'import') });
  fc.assert(fc.property(text, (source) => sourceTokensOf(source).every((token) => source.includes(token.text))));
});
