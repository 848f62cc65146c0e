import { readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { defineDatabase, sqliteInMemory } from 'flotilla/sqlite';
import { expect, test } from 'vitest';
import * as team from './team.ts';

test('closing an issue again leaves a newer one alone, and each issue is on one page', async () => {
  await using teams = await sqliteInMemory(defineDatabase(team));
  const harbour = teams.of('harbour');
  await harbour.add('closed');
  await harbour.close(1);
  for (let count = 1; count <= 101; count++) await harbour.add(`issue ${count}`);
  await harbour.close(1);
  const first = await harbour.board();
  const second = await harbour.board(first.issues.at(-1)!.id);
  expect([first.issues.length, first.hasMore]).toEqual([100, true]);
  expect(second).toMatchObject({ issues: [{ title: 'issue 1' }], hasMore: false });
});

test('the migration to unique ids keeps the issues', () => {
  const script = (name: string) => readFileSync(new URL(`drizzle/${name}.sql`, import.meta.url), 'utf8');
  using db = new DatabaseSync(':memory:');
  db.exec(`${script('0000_issues')} INSERT INTO issues VALUES (7, 'ropes', 't', 2); ${script('0001_unique_ids')}`);
  expect(db.prepare('SELECT * FROM issues').all()).toEqual([{ id: 7, title: 'ropes', timer: 't', reminders: 2 }]);
});
