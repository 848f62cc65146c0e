import { globSync } from 'node:fs';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { replicateMachines } from '@flotilla/node/internal/server';
import { clusterHealth } from '@flotilla/node/internal/health';
import { expect, test } from 'vitest';
import { defineDatabase } from '../src/index.js';
import { NOTES } from './notes-database.js';

const PATIENT = { timeoutMs: 60_000 };

test('a renamed database is refused until the tenants of its old name are removed, which needs no code', async () => {
  await using folder = await temporaryFolder();
  const [port, httpPort] = await freePorts(2);
  const notes = defineDatabase({
    ...NOTES,
    commands: {
      ...NOTES.commands,
      remind: (db) => [db.schedule(db.now + 3_600_000, 'add'), db.schedule(0, 'throws')],
      throws() {
        throw new Error('a bug');
      },
    },
  });
  const other = defineDatabase({ migrations: ['CREATE TABLE other (a)'], commands: {} });
  const http = `http://127.0.0.1:${httpPort}`;
  const start = (machines: Record<string, typeof notes>) =>
    replicateMachines({
      machines,
      numGroups: 2,
      folder: folder.path,
      listen: `ws://127.0.0.1:${port}`,
      http,
      httpApi: 'local',
      onFailed() {},
      onTimerFailed() {},
    });
  {
    await using member = await start({ team: notes });
    for (const key of ['a', 'b']) await (await member.client()).machine<typeof notes>('team').of(key, PATIENT).remind();
    const teams = (await member.client()).machine('team');
    await until('a timer has failed', async () => (await teams.show('b'))?.failedTimers.length === 1);
  }
  {
    await using member = await start({ teams: notes });
    await expect(member.ready()).rejects.toMatchObject({ code: 'InvalidConfig', details: { key: 'machines' } });
  }
  {
    await using member = await start({ team: notes, copy: notes });
    await member.ready();
  }
  {
    await using member = await start({ other: other as never });
    await member.ready();
    const client = await member.client();
    const isRetired = async (): Promise<boolean> =>
      clusterHealth(await client.admin.statuses()).problems.some(({ kind }) => kind === 'database_retired');
    expect(await isRetired()).toBe(true);
    expect(await client.machine('team').remove('a', PATIENT)).toBe(true);
    expect(await client.machine('team').remove('a', PATIENT)).toBe(false);
    expect((await fetch(`${http}/v1/tenant?database=team&key=b`, { method: 'DELETE' })).ok).toBe(true);
    for await (const pair of client.scan({ prefix: '_machine/team/' })) expect.fail(`${pair.keyText()} is left`);
    expect([await isRetired(), globSync(`${folder.path}/machines/group-*/tenants/*/*.sqlite`)]).toEqual([false, []]);
  }
  await using member = await start({ teams: notes });
  await member.ready();
  expect(await (await member.client()).machine<typeof notes>('teams').of('a', PATIENT).add('first')).toBe(1);
});
