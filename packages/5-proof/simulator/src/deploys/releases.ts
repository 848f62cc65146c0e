// The releases of a database that a team deploys one after another.
import type { Prng } from '@flotilla/runtime/virtual';
import type { Database, SqliteDefinition } from '@flotilla/sqlite-engine/internal/temporary';

/** What only some releases can store: a positional argument, a property, and two commands. */
export type Feature = 'phone' | 'color' | 'tag' | 'draft';

/** A row of the table `entries`. Each command adds one. */
export interface Entry {
  readonly id: number;
  readonly phone?: string;
  readonly color?: string;
}

/** The calls of all releases. */
export interface ReleaseCalls extends SqliteDefinition {
  readonly commands: {
    add(db: Database, entry: Omit<Entry, 'phone'>, phone?: string): void;
    tag(db: Database, id: number): void;
    draft(db: Database, id: number): void;
  };
  readonly queries: { select(db: Database, sql: string): { name: string }[] };
}

export interface Release {
  /** What it changes in the one before it. */
  readonly name: string;
  /** Whether its first member must refuse it. */
  readonly isBad: boolean;
  readonly features: readonly Feature[];
  /** The names of its migrations. Each migration adds its name to the table `runs`, so a skip or a second run shows. */
  readonly migrations: readonly string[];
  readonly code: SqliteDefinition;
}

/** The migration that is taken back, and the table that it leaves in the tenants that have met it. */
export const REVERTED = 'drafts';

interface Migration {
  readonly name: string;
  readonly sql: string;
}

interface Source {
  readonly migrations: readonly Migration[];
  readonly features: readonly Feature[];
  readonly select: typeof select;
}

interface Change {
  readonly name: string;
  readonly isBad?: boolean;
  apply(source: Source): Source;
}

const FIRST: Source = {
  migrations: [
    { name: 'tables', sql: 'CREATE TABLE runs (name); CREATE TABLE entries (id INTEGER NOT NULL);' },
    { name: 'index', sql: 'CREATE INDEX by_id ON entries (id);' },
  ],
  features: [],
  select,
};
const EDITED_INDEX = 'CREATE INDEX IF NOT EXISTS by_id ON entries (id);';
const FAILING_MIGRATION: Change = {
  name: 'failing migration',
  isBad: true,
  apply: adding([], { name: 'harmless', sql: '' }, { name: 'rank', sql: 'ALTER TABLE entries ADD rank NOT NULL;' }),
};

/** The changes of one list follow each other. The lists come in any order. */
const CHANGES: readonly (readonly Change[])[] = [
  [{ name: 'argument', apply: adding(['phone'], { name: 'phone', sql: 'ALTER TABLE entries ADD phone;' }) }],
  [{ name: 'property', apply: adding(['color'], { name: 'color', sql: 'ALTER TABLE entries ADD color;' }) }],
  [{ name: 'command', apply: adding(['tag']) }],
  [{ name: 'code', apply: (source) => ({ ...source, select: selectInSteps }) }],
  [FAILING_MIGRATION],
  [
    {
      name: 'late merge',
      apply: (source) => ({
        ...source,
        migrations: source.migrations.toSpliced(1, 0, { name: 'late', sql: 'CREATE TABLE late (id);' }),
      }),
    },
  ],
  [
    { name: 'mistake', apply: adding(['draft'], { name: REVERTED, sql: `CREATE TABLE ${REVERTED} (id);` }) },
    {
      name: 'revert',
      apply: (source) => ({
        ...source,
        migrations: source.migrations.filter(({ name }) => name !== REVERTED),
        features: source.features.filter((feature) => feature !== 'draft'),
      }),
    },
    { name: 'successor', apply: adding([], { name: 'only data', sql: '' }) },
  ],
  [
    { name: 'unmarked edit', isBad: true, apply: editingIndex(EDITED_INDEX) },
    { name: 'marked edit', apply: editingIndex(`-- flotilla: edited\n${EDITED_INDEX}`) },
  ],
];

/** The release with which a cluster starts. */
export const FIRST_RELEASE: Release = releaseOf(FIRST, { name: 'first' });

/** The first release with a migration that fails on every tenant that has entries. */
export const FAILING_RELEASE: Release = releaseOf(FAILING_MIGRATION.apply(FIRST), FAILING_MIGRATION);

/** The releases that follow the first. None builds on a bad one. */
export function drawReleases(prng: Prng): Release[] {
  let source = FIRST;
  return prng
    .shuffled(CHANGES)
    .flat()
    .map((change) => {
      const changed = change.apply(source);
      if (change.isBad !== true) source = changed;
      return releaseOf(changed, change);
    });
}

function adding(features: readonly Feature[], ...migrations: readonly Migration[]): Change['apply'] {
  return (source) => ({
    ...source,
    migrations: [...source.migrations, ...migrations],
    features: [...source.features, ...features],
  });
}

function editingIndex(sql: string): Change['apply'] {
  return (source) => ({
    ...source,
    migrations: source.migrations.map((each) => (each.name === 'index' ? { ...each, sql } : each)),
  });
}

function releaseOf(source: Source, { name, isBad = false }: Omit<Change, 'apply'>): Release {
  const { migrations, features } = source;
  const has = (feature: Feature): boolean => features.includes(feature);
  const add = has('phone') ? (has('color') ? addWithBoth : addWithPhone) : has('color') ? addWithColor : addPlain;
  const code = {
    migrations: migrations.map((each) => `${each.sql} INSERT INTO runs VALUES ('${each.name}')`),
    commands: { add, ...(has('tag') && { tag }), ...(has('draft') && { draft }) },
    queries: { select: source.select },
  };
  return { name, isBad, features, migrations: migrations.map((each) => each.name), code };
}

// Members compare the text of functions, so each version is written out.

function addPlain(db: Database, { id }: Entry): void {
  db.prepare('INSERT INTO entries (id) VALUES (?)').run(id);
}

function addWithPhone(db: Database, { id }: Entry, phone?: string): void {
  db.prepare('INSERT INTO entries (id, phone) VALUES (?, ?)').run(id, phone ?? null);
}

function addWithColor(db: Database, { id, color }: Entry): void {
  db.prepare('INSERT INTO entries (id, color) VALUES (?, ?)').run(id, color ?? null);
}

function addWithBoth(db: Database, { id, color }: Entry, phone?: string): void {
  db.prepare('INSERT INTO entries (id, phone, color) VALUES (?, ?, ?)').run(id, phone ?? null, color ?? null);
}

function tag(db: Database, id: number): void {
  db.prepare('INSERT INTO entries (id) VALUES (?)').run(id);
}

function draft(db: Database, id: number): void {
  db.prepare('INSERT INTO drafts (id) VALUES (?)').run(id);
  db.prepare('INSERT INTO entries (id) VALUES (?)').run(id);
}

function select(db: Database, sql: string): unknown[] {
  return db.prepare(sql).all();
}

function selectInSteps(db: Database, sql: string): unknown[] {
  const statement = db.prepare(sql);
  return statement.all();
}
