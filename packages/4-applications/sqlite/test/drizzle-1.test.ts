import { defineRelations, eq, sql } from 'drizzle-orm-1';
import { drizzle } from 'drizzle-orm-1/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm-1/sqlite-core';
import { expect, onTestFinished, test } from 'vitest';
import { type Database, sqliteInMemory } from '../src/index.js';

const teams = sqliteTable('teams', { id: integer().primaryKey(), name: text().notNull() });
const players = sqliteTable('players', {
  id: integer().primaryKey(),
  team: integer().notNull(),
  name: text().notNull(),
});
const relations = defineRelations({ teams, players }, (r) => ({
  teams: { players: r.many.players({ from: r.teams.id, to: r.players.team }) },
}));
const orm = (db: Database) => drizzle(db, { relations });

test('Drizzle 1.0 writes in transactions, and reads rows, values and relations', async () => {
  const { of, stop } = await sqliteInMemory({
    migrations: new URL('testdata/drizzle', import.meta.url),
    commands: {
      found: (db, name: string) =>
        orm(db).transaction((tx) => {
          const team = tx.insert(teams).values({ name }).returning().get();
          tx.insert(players).values({ id: 70, team: team.id, name: 'Ada' }).run();
          return team;
        }),
    },
    queries: {
      all: (db) => [
        orm(db).select().from(teams).all(),
        orm(db).select().from(teams).where(eq(teams.id, 9)).get(),
        orm(db).get(sql`SELECT count(*) AS n FROM ${players}`),
        orm(db).values(sql`SELECT id FROM ${players}`),
        orm(db)
          .query.teams.findFirst({ with: { players: true } })
          .sync(),
      ],
    },
  });
  onTestFinished(stop);
  const team = { id: 1, name: 'Reds' };
  expect(await of().found('Reds')).toEqual(team);
  expect(await of().all()).toEqual([
    [team],
    undefined,
    { n: 1 },
    [[70]],
    { ...team, players: [{ id: 70, team: 1, name: 'Ada' }] },
  ]);
});
