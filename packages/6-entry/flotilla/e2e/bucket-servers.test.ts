// Real S3 servers differ in ranges, listings and deletes. The command must work with each.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import {
  commandLine,
  findRclone,
  findSeaweedFs,
  freePort,
  startRclone,
  startS3Server,
  Subprocess,
  temporaryFolder,
} from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { serve } from '../src/index.js';
import { COMMAND } from './built-package.js';

const SERVERS = [
  { name: 'SeaweedFS', find: findSeaweedFs, start: startS3Server },
  { name: 'rclone', find: findRclone, start: startRclone },
];

test.for(SERVERS)('on $name, a point that was taken now is restored by its local time', async (server, context) => {
  context.skip(server.find() === undefined, `${server.name} is not installed`);
  await using s3 = await server.start();
  await using home = await temporaryFolder();
  const [to, listen] = [`${s3.url}/shop`, `ws://127.0.0.1:${await freePort()}`];
  const flotilla = (...words: string[]) => {
    const { command, args } = commandLine('node', [], COMMAND);
    const env = { ...s3.env, FLOTILLA_ENDPOINTS: listen, TZ: 'Europe/Berlin' };
    return new Subprocess(command, [...args, ...words], { cwd: home.path, env }).ended;
  };
  const json = async (...words: string[]) => JSON.parse((await flotilla(...words, '--json')).stdout);
  {
    const backups = { to, credentials: s3.credentials, unencrypted: true };
    await using member = await serve({ numGroups: 2, folder: join(home.path, 'lost'), listen, backups });
    const client = await member.client();
    await Promise.all(Array.from({ length: 500 }, (_, key) => client.put(`${key}`, randomBytes(1_000))));
    for (const value of ['open', 'paid', 'deleted by mistake']) {
      await client.put('order', value);
      expect(await json('backup', 'now')).toMatchObject({ to, cluster: client.clusterId, isComplete: true });
    }
    expect((await json('status')).health.problems.filter(({ kind }: { kind: string }) => /backup/.test(kind))).toEqual(
      [],
    );
  }
  const [at] = (await flotilla('backup', 'list', to)).stdout.match(/\S+ \S+ Europe\/Berlin/g)!.slice(-2);
  const { code, output } = await flotilla('restore', to, '--at', at!, '--data-folder', 'restored');
  expect(code, output).toBe(0);
  {
    await using member = await serve({ folder: join(home.path, 'restored'), listen });
    expect((await (await member.client()).get('order'))?.text()).toBe('paid');
    expect(await flotilla('backup', 'now')).toMatchObject({ code: 2 });
  }
  const future = await flotilla('backup', 'inspect', to, '--at', '2999-01-01 UTC', '--json');
  expect([JSON.parse(future.stdout).point.isAtInFuture, future.stderr]).toEqual([
    true,
    expect.stringContaining('warning'),
  ]);

  const lostObjects = async () => (await json('backup', 'list', to)).points.at(-1).hasLostObjects;
  expect(await lostObjects()).toBe(false);
  const [pack] = /shop\/[^<]+\/0{10}-\w+\.pack/.exec(await (await s3.fetch('?list-type=2')).text())!;
  await s3.fetch(pack, { method: 'DELETE' });
  expect(await lostObjects()).toBe(true);
});
