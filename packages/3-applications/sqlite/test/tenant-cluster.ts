import { globSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import { onTestFinished } from 'vitest';
import { type Database, replicateSqlite, type TenantsOptions } from '../src/index.js';

export const NOTES = {
  migrations: ['CREATE TABLE notes (id INTEGER PRIMARY KEY, text UNIQUE)'],
  commands: {
    add: (db: Database, text: unknown) =>
      Number(db.prepare('INSERT INTO notes (text) VALUES (?)').run(text as string).lastInsertRowid),
    run: (db: Database, sql: string) => db.exec(sql),
    addAndFail(db: Database) {
      db.exec("INSERT INTO notes (text) VALUES ('undone')");
      throw new RangeError('refused');
    },
    /** Each row takes about a page. */
    fill: (db: Database, rows: number) =>
      db.exec(`WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
               INSERT INTO notes (text) SELECT randomblob(900) FROM n`),
  },
  queries: {
    texts: (db: Database) =>
      db
        .prepare<{ text: unknown }>('SELECT text FROM notes ORDER BY id')
        .all()
        .map(({ text }) => text),
    count: (db: Database) => db.prepare<{ count: number }>('SELECT count(*) AS count FROM notes').get()!.count,
    read: (db: Database, sql: string) => db.prepare(sql).all(),
    who: (db: Database) => [db.key, db.caller],
  },
};

type Options = Partial<TenantsOptions<typeof NOTES.commands, typeof NOTES.queries>>;
type Member = Awaited<ReturnType<typeof startMember>>;

const startMember = (options: Options & { folder: string; listen: string }) =>
  replicateSqlite({ ...NOTES, numGroups: 2, ...options });

/** Members with tenants in this process, which end with the test. */
export async function tenantCluster(size: number, common: Options = {}, folders: string[] = []) {
  const folder = await temporaryFolder();
  const seeds = (await freePorts(size)).map((port) => `ws://127.0.0.1:${port}`);
  const members: Member[] = [];
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.stop()));
    await folder[Symbol.asyncDispose]();
  });
  const at = (name: string): string => join(folder.path, name);
  const start = async (place: number, options: Options = {}): Promise<Member> => {
    await members[place]?.stop();
    const own = { seeds, listen: seeds[place]!, folder: folders[place] ?? at(`${place}`) };
    return (members[place] = await startMember({ ...common, ...options, ...own }));
  };
  await Promise.all(seeds.map((_, place) => start(place)));
  const client = await members[0]!.client();
  await until('all groups have all members', () =>
    [...members[0]!.node.routing().groups.values()].every(
      ({ voters }) => voters.length >= Math.min(size, common.replicationFactor ?? 3),
    ),
  );
  return {
    members,
    seeds,
    at,
    start,
    client,
    /** The copies of a tenant whose key needs no escaping, by member. */
    filesOf: (key: string): string[] => globSync(at(`*/machines/group-*/tenants/*/${key}.sqlite`)).sort(),
    async reports(): Promise<TenantsReport[]> {
      const answers = await (await members[0]!.client()).admin.statuses();
      return answers.flatMap((answer) =>
        answer.reachable ? [(answer.report['machines'] as { tenants: TenantsReport }).tenants] : [],
      );
    },
  };
}
