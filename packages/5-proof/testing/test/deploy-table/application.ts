// The application of a row, as real files. It stores payments, and its later release may also store their currency.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { TenantTypes } from '@flotilla/client';
import { databaseMachine, machinesByName } from '@flotilla/machine/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { codeFilesOf } from '@flotilla/source-files/internal';
import {
  type Database,
  type SqliteDefinition,
  type DatabaseOrigin,
  loadEngine,
} from '@flotilla/sqlite-engine/internal/temporary';
import { buildSync } from 'esbuild';
import type { LocalCode } from '../../src/local-code.js';
import type { Row } from './rows.js';

export interface Payment {
  readonly id: number;
  readonly amount: number;
  readonly currency?: string;
}

/** The calls of both releases. Each command adds one payment. */
export interface Shop extends TenantTypes {
  readonly commands: {
    pay(db: Database, payment: Payment, currency?: string): void;
    tip(db: Database, id: number, amount: number): void;
    payAbroad(db: Database, payment: Payment): void;
  };
  readonly queries: { list(db: Database, range: { readonly from: number }): Payment[] };
}

type Files = Readonly<Record<string, string>>;
type ResolvedImport = NonNullable<DatabaseOrigin['imports']>[number];

/** Node itself loads the application, also where Vite loads the test. */
const require = createRequire(import.meta.url);
const STORE_CURRENCY = "db.prepare('UPDATE payments SET currency = ? WHERE id = ?').run";
const STORE_PROPERTY = `${STORE_CURRENCY}(payment.currency ?? null, payment.id);`;

/** Writes a release into a folder of its own below `root`, and loads it. */
export async function buildRelease(root: string, row: Row, release: 'earlier' | 'later'): Promise<LocalCode> {
  const [folder, edit] = [join(root, release), release === 'later' ? row.edit : undefined];
  writeFiles(join(folder, 'node_modules/receipts'), dependencyOf(edit));
  symlinkSync(dirname(require.resolve('drizzle-orm')), join(folder, 'node_modules/drizzle-orm'));
  let path = placeSources(folder, row.place, sourcesOf(row, edit));
  if (edit === 'a minified bundle') path = bundle(path);
  const { code, imports } = load(path);
  const module = row.module === 'with module' ? pathToFileURL(path).href : undefined;
  const engine = await loadEngine();
  const database = await engine.loadDatabase(code, undefined, {
    ...(module !== undefined && { module, imports }),
    ...(row.release === 'with release' && { release }),
  });
  const machine = databaseMachine(code, {}, [path]);
  const files = new Map([[DEFAULT_MACHINE, codeFilesOf(machine, module)]]);
  return { machines: machinesByName({ machine }), databases: new Map([[DEFAULT_MACHINE, database]]), engine, files };
}

/** @param edit Undefined for the earlier release */
function sourcesOf({ column, functions }: Row, edit: Row['edit'] | undefined): Files {
  const after = (wanted: Row['edit'], text: string, before = ''): string => (edit === wanted ? text : before);
  const wrap = (run: string): string => (functions === 'wrapped' ? `forStaff(${run})` : run);
  const migrations = [
    'CREATE TABLE payments (id INTEGER, amount INTEGER)',
    ...(column === 'no new column' || edit !== undefined ? ['ALTER TABLE payments ADD currency TEXT'] : []),
    ...(edit === 'only a migration' ? ['CREATE INDEX by_id ON payments (id)'] : []),
  ];
  const pay = `(db, payment${after('a new argument', ', currency')}) => {
    ${after('an added check', "if (payment.amount < 0) throw new Error('negative');")}
    ${after('a refactoring', 'const { id, amount } = payment;')}
    drizzle(db).insert(payments).values(${after('a refactoring', '{ id, amount }', 'payment')}).run();
    ${after('a new argument', `${STORE_CURRENCY}(currency ?? null, payment.id);`)}
    ${after('a property that the command reads', STORE_PROPERTY)}
    book(db, payment);
    addReceipt(db, payment);
  }`;
  const payAbroad = `(db, payment) => { commands.pay(db, payment); ${STORE_PROPERTY} }`;
  const tip = "(db, id, amount) => void db.prepare('INSERT INTO payments (id, amount) VALUES (?, ?)').run(id, amount)";
  const list = "(db, range) => db.prepare('SELECT * FROM payments WHERE id >= ? ORDER BY id').all(range.from)";
  return {
    'texts.js': `export const REFUSAL = 'This is not ${after('a typo in another file', 'permitted', 'permited')}';`,
    'schema.js': `import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
      export const payments = sqliteTable('payments', {
        id: integer(), amount: integer(), ${after('a property that only Drizzle reads', 'currency: text()')}
      });`,
    'helpers.js': `import { REFUSAL } from './texts.js';
      export const forStaff = (run) => (db, ...args) => {
        if (db.caller === 'guest') throw new Error(REFUSAL);
        return run(db, ...args);
      };
      export function book(db, payment) { ${after('a property that a helper reads', STORE_PROPERTY)} }`,
    'index.js': `import { drizzle } from 'drizzle-orm/durable-sqlite';
      import { addReceipt } from 'receipts';
      import { book, forStaff } from './helpers.js';
      import { payments } from './schema.js';
      export const migrations = ${JSON.stringify(migrations)};
      export const commands = {
        pay: ${wrap(pay)},
        tip: ${wrap(tip)},
        ${after('a new command', `payAbroad: ${wrap(payAbroad)}`)}
      };
      export const queries = { list: ${wrap(list)} };`,
  };
}

/** A public package. Its new version reads the currency. */
function dependencyOf(edit: Row['edit'] | undefined): Files {
  const isNew = edit === 'a new version of a dependency';
  return {
    'package.json': manifestOf({ name: 'receipts', version: isNew ? '1.1.0' : '1.0.0' }),
    'index.js': `export function addReceipt(db, payment) { ${isNew ? STORE_PROPERTY : ''} }`,
  };
}

/** Returns the path of `module`. As in most monorepos, the team's own package is private and keeps its version. */
function placeSources(folder: string, place: Row['place'], sources: Files): string {
  const installed = join(folder, 'node_modules/billing');
  const home = {
    'own files': 'src',
    'a linked package': 'packages/billing',
    'a copied package': 'node_modules/billing',
  };
  writeFiles(join(folder, home[place]), sources);
  if (place === 'a linked package') symlinkSync(join(folder, home[place]), installed);
  if (place !== 'own files')
    writeFiles(installed, { 'package.json': manifestOf({ name: 'billing', version: '1.0.0', private: true }) });
  writeFiles(folder, {
    'package.json': manifestOf({ name: 'shop', private: true }),
    'index.js': `export * from '${place === 'own files' ? './src/index.js' : 'billing'}';`,
  });
  return join(folder, 'index.js');
}

function manifestOf(fields: object): string {
  return JSON.stringify({ ...fields, type: 'module', exports: './index.js' });
}

function writeFiles(folder: string, files: Files): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}

/** Returns the path of the bundle. */
function bundle(entry: string): string {
  const outfile = join(dirname(entry), 'bundle.js');
  buildSync({ entryPoints: [entry], outfile, bundle: true, minify: true, format: 'esm', external: ['drizzle-orm'] });
  return outfile;
}

/** Notes the imports of a module, as the thread of a member does. */
function load(path: string): { readonly code: SqliteDefinition; readonly imports: readonly ResolvedImport[] } {
  const imports: ResolvedImport[] = [];
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context);
      imports.push({ parent: context.parentURL ?? '', specifier, url: resolved.url });
      return resolved;
    },
  });
  try {
    return { code: require(path) as SqliteDefinition, imports };
  } finally {
    hooks.deregister();
  }
}
