import { eq, relations, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { type Database, sqliteInMemory } from '../src/index.js';

const teams = sqliteTable('teams', { id: integer().primaryKey(), name: text().notNull() });
const players = sqliteTable('players', {
  id: integer().primaryKey(),
  team: integer().notNull(),
  name: text().notNull(),
});
const schema = {
  teams,
  players,
  ofTeams: relations(teams, ({ many }) => ({ players: many(players) })),
  ofPlayers: relations(players, ({ one }) => ({
    club: one(teams, { fields: [players.team], references: [teams.id] }),
  })),
};
const orm = (db: Database) => drizzle(db, { schema });

async function league() {
  const database = await sqliteInMemory({
    migrations: new URL('testdata/drizzle', import.meta.url),
    commands: {
      found: (db, name: string) =>
        orm(db).transaction((outer) => {
          const team = outer.insert(teams).values({ name }).returning().get();
          outer.insert(players).values({ id: 70, team: team.id, name: 'Ada' }).run();
          const undone = (): void =>
            outer.transaction((inner) => {
              inner.insert(players).values({ team: team.id, name: 'Bob' }).run();
              inner.rollback();
            });
          expect(undone).toThrow('Rollback');
          return team;
        }),
      unfinished(db) {
        orm(db).delete(players).run();
        return orm(db).select().from(teams);
      },
    },
    queries: {
      joined: (db) =>
        orm(db)
          .select({ team: teams.id, player: players.id })
          .from(teams)
          .leftJoin(players, eq(players.team, teams.id))
          .all(),
      nested: (db) => orm(db).transaction((tx) => tx.query.teams.findFirst({ with: { players: true } }).sync()),
      raw: (db) => orm(db).get<{ n: number }>(sql`SELECT count(*) AS n FROM ${players}`),
    },
  });
  onTestFinished(database.stop);
  return database.of();
}

test('Drizzle runs joins, relational queries and nested transactions, with its types', async () => {
  const tenant = await league();
  expect(await tenant.found('Reds')).toEqual({ id: 1, name: 'Reds' });
  expect(await tenant.joined()).toEqual([{ team: 1, player: 70 }]);
  expect(await tenant.nested()).toEqual({ id: 1, name: 'Reds', players: [{ id: 70, team: 1, name: 'Ada' }] });
  expectTypeOf(tenant.joined).toEqualTypeOf<() => Promise<{ team: number; player: number | null }[]>>();
});

test('a command that returns a query of Drizzle which has not run is refused, and changes nothing', async () => {
  const tenant = await league();
  await tenant.found('Reds');
  await expect(tenant.unfinished()).rejects.toMatchObject({ code: 'InvalidArgument', outcome: 'definite' });
  expect(await tenant.raw()).toEqual({ n: 1 });
});
