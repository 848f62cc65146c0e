import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { type OwnFiles, ownFilesOf } from './own-files.js';
import { sourceTokensOf } from './source-tokens.js';

const MODULE = `\uFEFF// import './commented.ts';\r
@decorated class Guest { half = this.size! / 2; }
import { unused } from './lib/unused.js';
import type { A } from './types.ts';
import { type B, type C } from '#types';
import data, { type D } from './data.json' with { type: 'json' };
export * from '#alias';
import './effect.ts';
import 'package'; import 'flotilla/sqlite'; import 'cached'; import 'private'; import 'node:fs';
import { Unused } from '@scope/unused/deep';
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
  private: 'node_modules/private/index.js',
  './computed.ts': 'computed.ts',
};
const OWN = 'hotel.ts lib/unused.ts deep.ts data.json aliased.ts effect.ts late/index.js computed.ts'.split(' ');
const OTHERS = ['commented.ts', 'quoted.ts', 'types.ts', ...Object.values(RESOLVED).filter((at) => !OWN.includes(at))];

const TEXTS: Record<string, string> = {
  'hotel.ts': MODULE,
  'lib/unused.ts': "import '../deep.ts'; import '../hotel.ts'",
  'node_modules/package/package.json': '{ "version": "1.0.0" }',
  'node_modules/@scope/unused/package.json': '{ "version": "1.0.0" }',
  'node_modules/private/package.json': '{ "version": "1.0.0", "private": true }',
  'node_modules/private/index.js': "import './helper.js'",
  'node_modules/private/helper.js': '',
};
const UNPUBLISHED = ['node_modules/private/index.js', 'node_modules/private/helper.js'];
const ALL = [...new Set([...OWN, ...OTHERS, ...Object.keys(TEXTS)])];

/** Each call has another folder. */
function filesWith(edit: (name: string, text: string) => string, resolved = Object.entries(RESOLVED)): OwnFiles {
  const folder = mkdtempSync(join(tmpdir(), 'own files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ALL) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), edit(name, TEXTS[name] ?? `// ${name}`));
  }
  const urlOf = (name: string): string => pathToFileURL(join(folder, name)).href;
  const parent = `${urlOf('hotel.ts')}?loader=${folder.length}`;
  const imports = resolved.map(([specifier, name]) => ({ parent, specifier, url: urlOf(name) }));
  return ownFilesOf(urlOf('hotel.ts'), imports)!;
}
const unchanged = (_: string, text: string): string => text;

test("the digest changes with the application's own files and those of a private package, and with no others", () => {
  const first = filesWith(unchanged);
  const changed = ALL.map((edited) => filesWith((name, text) => (name === edited ? `${text} ` : text)));
  expect(ALL.filter((_, at) => changed[at]!.digest !== first.digest)).toEqual([...OWN, ...UNPUBLISHED]);
  expect(ALL.filter((_, at) => changed[at]!.digestWithoutPackages !== first.digestWithoutPackages)).toEqual(OWN);
});

test.for(['package', '@scope/unused', 'cached'])('another version of %s changes the digest, and is named', (name) => {
  const first = filesWith(unchanged);
  const next = filesWith(
    (path, text) => (path === `node_modules/${name}/package.json` ? text.replace('1.0.0', '1.0.1') : text),
    Object.entries({ ...RESOLVED, ...(name === 'cached' && { cached: RESOLVED.cached.replace('1.2.3', '1.2.4') }) }),
  );
  expect([next.digest === first.digest, next.digestWithoutPackages === first.digestWithoutPackages]).toEqual([
    false,
    true,
  ]);
  expect(next.all.filter(({ digest }) => first.all.every((each) => each.digest !== digest))).toMatchObject([
    { path: name },
  ]);
});

test('it depends neither on the unused imports that a runtime drops, nor on the order in which it loads files', () => {
  expect(filesWith(unchanged, Object.entries(RESOLVED).slice(2).reverse())).toEqual(filesWith(unchanged));
});

test('a module that is not a file has no digest', () => {
  expect(ownFilesOf('https://example.com/hotel.js', [])).toBeUndefined();
});

test('any text has tokens', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'(){}@#\'"`/*\\ \na1', '${', 'import') });
  await fc.assert(fc.property(text, (source) => sourceTokensOf(source).every((token) => source.includes(token.text))));
});
