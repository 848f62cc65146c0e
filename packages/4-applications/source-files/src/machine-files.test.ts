import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { databaseMachine, defineMachine, definingFilesOf, OF_CALLER } from '@flotilla/machine/internal';
import { expect, onTestFinished, test } from 'vitest';
import { codeFilesOf } from './machine-files.js';

const CODE = { migrations: [], commands: { bill: (db: { exec(sql: string): void }) => db.exec('INSERT INTO bills') } };
const APPLICATION = {
  'server.ts': `import { tax } from './lib/tax.js'; import type { T } from './types.ts'; import 'flotilla'; import 'node:fs';
    import 'published'; import 'linked'; import '#alias'; import 'jsr:@std/path@1'; const late = () => import('./late.ts');
    db.exec('INSERT INTO bills');`,
  'lib/tax.ts': "export { rate } from '../rates.json' with { type: 'json' };",
  'rates.json': '{}',
  'late.ts': '',
  'aliased.ts': '',
  'types.ts': '',
  'package.json': JSON.stringify({ imports: { '#alias': './aliased.ts' } }),
  'node_modules/published/package.json': JSON.stringify({ version: '1.0.0' }),
  'shared/package.json': JSON.stringify({ version: '1.0.0', exports: { import: './index.js' } }),
  'shared/index.js': '',
};

/** Reads a machine that `server.ts` defines. */
function read(changes: Record<string, string> = {}, code: object = CODE, module?: string, stack = ['server.ts']) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'machine-files-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries({ ...APPLICATION, ...changes })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  symlinkSync(join(root, 'shared'), join(root, 'node_modules/linked'));
  const machine = databaseMachine(
    code as typeof CODE,
    {},
    stack.map((path) => join(root, path)),
  );
  return codeFilesOf(machine, module && pathToFileURL(join(root, module)).href);
}

test('the code of a machine is its defining file, and what that imports, in any folder', () => {
  const { files, unseen } = read();
  expect(files.map(({ path }) => path).toSorted()).toEqual([
    'aliased.ts',
    'late.ts',
    'lib/tax.ts',
    'published',
    'rates.json',
    'server.ts',
    'shared/index.js',
    'the text of its functions',
  ]);
  expect([unseen, read().files]).toEqual([undefined, files]);
});

test.for(
  Object.entries({
    'rates.json': '{"a":1}',
    'shared/index.js': '1',
    'node_modules/published/package.json': '{"version":"2"}',
  }),
)('a change of %s changes the code', ([path, text]) => expect(read({ [path]: text }).files).not.toEqual(read().files));

test('other effects are other code, also in the same files and beside a module', () => {
  const withEffect = (mail: () => unknown) => read({}, { ...CODE, effects: { mail } }, 'late.ts').files;
  expect(withEffect(() => 'old')).not.toEqual(withEffect(() => 'changed'));
  expect(read({}, CODE, 'late.ts')).toEqual({ files: [], unseen: undefined });
});

test.for<[string, string, boolean]>([
  ['an alias of a bundler', "import '@/lib/tax'; db.exec('INSERT INTO bills');", false],
  ['a computed import of the functions', 'const code = await import(path);', false],
  ['a joined path of the functions', "const code = require('./' + name);", false],
  ['a computed path of a helper', "await import(`./${rules}.js`); db.exec('INSERT INTO bills');", false],
  ['a joined path of a helper', "require('../' + rules); db.exec('INSERT INTO bills');", false],
  ['a package of its choice', "await import(driver); db.exec('INSERT INTO bills');", true],
  ['an optional package', "try { require('bufferutil'); } catch {} db.exec('INSERT INTO bills');", true],
])('with %s, the code is seen or not', ([, text, isSeen]) => {
  expect(read({ 'server.ts': text }).unseen === undefined).toBe(isSeen);
});

test.for([[[]], [['[eval]']], [['https://example.com/server.ts']]])(
  'code that is defined in %j is not seen',
  ([files]) => {
    expect(codeFilesOf(databaseMachine(CODE, {}, files)).unseen).toBeDefined();
  },
);

test('only a file that calls the one with the functions counts as part of the calling program', () => {
  const ofCaller = (...stack: string[]) =>
    read({ 'other.ts': '' }, CODE, undefined, stack).files.flatMap(({ path }) =>
      path.endsWith(OF_CALLER) ? [path] : [],
    );
  expect([ofCaller('server.ts', 'other.ts'), ofCaller('other.ts', 'server.ts')]).toEqual([
    [`other.ts${OF_CALLER}`],
    [],
  ]);
});

test('a template without a placeholder is a plain specifier', () => {
  const { files, unseen } = read({ 'server.ts': 'await import(`./late.ts`);' });
  expect([files.some(({ path }) => path === 'late.ts'), unseen]).toEqual([true, undefined]);
});

test('a helper that a new require loads is part of the code', () => {
  const { files } = read({ 'server.ts': "createRequire(import.meta.url)('./late.ts');" });
  expect(files.map(({ path }) => path)).toContain('late.ts');
});

test('a definition knows the file that awaits its factory', async () => {
  const source = 'export default async (define) => { await 0; return define({ initial: () => ({}), commands: {} }); }';
  const factory = await import(`data:text/javascript,${source}`);
  expect(definingFilesOf(await factory.default(defineMachine)).join()).toMatch(/machine-files\.test\.ts/);
});

test('a definition knows the file that has made it', () => {
  const [first] = definingFilesOf(defineMachine({ initial: () => ({}), commands: {} }));
  expect(first).toMatch(/machine-files\.test\.ts/);
});
