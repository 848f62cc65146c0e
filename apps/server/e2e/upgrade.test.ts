import { join } from 'node:path';
import type { FlotillaClient } from '@flotilla/client';
import { Fleet, program, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { run } from './harness/program.js';
import { buildRelease, hasCommit } from './harness/releases.js';
import { step } from './harness/step.js';

/** Earlier releases, the latest first, with the cluster level that their servers report. 0.1.0 knows no levels. */
const RELEASES = [
  { version: '0.11.0', commit: 'd9453e3f', level: 11 },
  { version: '0.10.0', commit: 'bf4274ba', level: 10 },
  { version: '0.9.0', commit: '19763389', level: 9 },
  { version: '0.8.0', commit: '6a189e3f', level: 8 },
  { version: '0.7.0', commit: 'ce054e79', level: 7 },
  { version: '0.6.0', commit: 'bbd7597d', level: 6 },
  { version: '0.5.0', commit: '2df2352c', level: 5 },
  { version: '0.4.0', commit: 'b3bbd579', level: 4 },
  { version: '0.3.0', commit: 'bc4e6f53', level: 3 },
  { version: '0.2.0', commit: 'cc52c547', level: 2 },
  { version: '0.1.0', commit: '09885b8', level: undefined },
];
const LEVEL = 11;

test.for(process.env['FLOTILLA_FULL'] === '1' ? RELEASES : RELEASES.slice(0, 1))(
  'a cluster of release $version is upgraded server by server, under load',
  async ({ commit, level }, context) => {
    context.skip(!hasCommit(commit), 'the history of this clone lacks the release');
    await using folder = await temporaryFolder();
    const earlier = await buildRelease(commit, join(folder.path, 'release'));
    await using servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: 3,
      program: earlier,
      runtimes: ['node'],
    });
    await using connected = await connect(servers.endpoints);
    await using load = new CountingLoad(connected.client, 'upgrade', 16);

    const restarted = async (place: number, release: string): Promise<void> => {
      const server = servers.at(place);
      expect(await server.stop()).toMatchObject({ code: 0 });
      server.program = release;
      server.start();
      await servers.settled();
      await load.goesOn();
    };

    const on = { command: process.execPath, args: [earlier] };
    const endpoints = `--endpoints=${servers.endpoints.join(',')}`;
    const backup = join(folder.path, 'backup');
    // Release 0.1.0 has no backups.
    const hasBackups = level !== undefined;
    const hasLevel3 = (level ?? 1) >= 3;
    const callsOfLevel3 = (client: FlotillaClient): Promise<unknown>[] => [
      client.put('session', 'open', { ttlMs: 3_600_000 }),
      client.add('visits', 1),
      client.keyspace('orders').put('order/1', 'open'),
    ];

    await step('the earlier release restores a backup that this one has made of its servers', async () => {
      if (!hasBackups) return;
      const notExact = expect.stringContaining('not exact, because some servers ran a release before 0.6');
      const warning = level >= 6 ? expect.not.stringContaining('not exact') : notExact;
      expect(await run(['backup', backup, endpoints])).toMatchObject({ code: 0, stderr: warning });
      expect(await run(['restore', backup, `--data-folder=${backup}-copy`], { on })).toMatchObject({ code: 0 });
    });

    await step('both releases serve together, also during a rollback', async () => {
      await load.goesOn();
      await restarted(1, program);
      await restarted(2, program);
      await restarted(1, earlier);
      await restarted(1, program);
      const levels = (await servers.statuses()).map((status) => status.clusterLevel);
      expect(levels, 'the last server holds the level back').toEqual([level ?? 1, level ?? 1, level]);
    });

    await step('commands of the earlier release work with upgraded servers', async () => {
      expect(await run(['kv', 'put', 'greeting', 'hello', endpoints], { on })).toMatchObject({ code: 0 });
      expect(await run(['kv', 'get', 'greeting', endpoints], { on })).toMatchObject({ code: 0, stdout: 'hello\n' });
      expect(await run(['status', endpoints], { on })).toMatchObject({ code: 0 });
    });

    await step('expiry, numbers and named keyspaces work only if the earlier release has them', async () => {
      const refused = { status: 'rejected', reason: { code: 'IncompatibleVersion', outcome: 'definite' } };
      const expected = hasLevel3 ? { status: 'fulfilled' } : refused;
      expect(await Promise.allSettled(callsOfLevel3(connected.client))).toMatchObject([expected, expected, expected]);
    });

    await step(
      'the cluster level is the newest after the last server, and no write was lost or applied twice',
      async () => {
        await restarted(3, program);
        await until('all have the newest level', async () =>
          (await servers.statuses()).every((status) => status.clusterLevel === LEVEL),
        );
        await load.goesOn();
        await using fresh = await connect(servers.endpoints);
        await load.verify(fresh.client);
        expect((await fresh.client.get('greeting'))?.text()).toBe('hello');
      },
    );

    await step(
      'they work after the upgrade, and the earlier release refuses a backup that would lose an expiry',
      async () => {
        expect((await Promise.all(callsOfLevel3(connected.client)))[1]).toBe(hasLevel3 ? 2 : 1);
        if (!hasBackups || hasLevel3) return;
        const refused = await run(['backup', `${backup}-2`, endpoints, '--timeout-ms=3000'], { on });
        expect(refused.code).not.toBe(0);
        expect(refused.stderr).toContain('keys that expire');
      },
    );
  },
);
