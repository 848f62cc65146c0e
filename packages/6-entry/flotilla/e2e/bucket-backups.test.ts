import { existsSync, mkdirSync } from 'node:fs';
import {
  commandLine,
  findSeaweedFs,
  freePort,
  type ProcessResult,
  type RuntimeName,
  serverPermissions,
  startS3Server,
  Subprocess,
  until,
} from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { restore, type RestoreProgress } from '../src/index.js';
import { replicateSqlite } from '../src/sqlite.js';
import { COMMAND } from './built-package.js';
import { PATIENT, tenantMembers } from './tenant-members.js';

const encryptionKey = 'a made-up key for the backups of this test';
const MODULE = new URL('tenant-code.mjs', import.meta.url);

test('deleted rows, and then the whole cluster, come back from an encrypted bucket', async (context) => {
  context.skip(findSeaweedFs() === undefined, 'SeaweedFS is not installed');
  await using s3 = await startS3Server();
  const [url, { credentials }] = [`${s3.url}/shop`, s3];
  const backups = { to: url, credentials, encryptionKey, everyMs: 1000 };
  const members = await tenantMembers(2, 1, { backups });
  const home = members.at('command');
  mkdirSync(home);
  const printed: string[] = [];
  const flotilla = async (runtime: RuntimeName, words: string[], env: object = {}): Promise<ProcessResult> => {
    const access = { net: ['127.0.0.1'], read: [home], write: [home] };
    const flags = runtime === 'deno' ? serverPermissions(access) : [];
    const { command, args } = commandLine(runtime, flags, COMMAND);
    const secrets = { ...s3.env, FLOTILLA_BACKUP_ENCRYPTION_KEY: encryptionKey };
    const own = { FLOTILLA_ENDPOINTS: members.addresses.join(), TZ: 'Asia/Tokyo' };
    const result = await new Subprocess(command, [...args, ...words], {
      cwd: home,
      env: { ...secrets, ...own, ...env },
    }).ended;
    printed.push(result.output);
    return result;
  };
  const json = async (runtime: RuntimeName, words: string[], env?: object) => {
    const { code, stdout, stderr } = await flotilla(runtime, [...words, '--json'], env);
    return JSON.parse(code === 0 ? stdout : stderr);
  };
  const nextPointMs = (afterMs = Date.now()): Promise<number> =>
    until('there is a later point', async () => {
      const timeMs = (await json('node', ['backup', 'list', url])).points?.at(-1).timeMs;
      // A point may have been begun before `afterMs`, but then the next one was not.
      return timeMs > afterMs + backups.everyMs && timeMs;
    });

  // The member on Deno founds the cluster, and so writes the backups.
  await members.start(0, {}, 'deno');
  await members.start(1);
  const { client, tenants } = await members.connect();
  const [acme, other] = [tenants.of('acme', PATIENT), tenants.of('other', PATIENT)];
  await Promise.all([acme.add('Ada'), other.add('Bob')]);
  const pointMs = await nextPointMs();
  await Promise.all([acme.clear(), other.add('Cy')]);
  await nextPointMs();

  const inTokyo = new Date(pointMs + 9 * 3_600_000).toJSON().slice(0, -1);
  expect(await json('node', ['tenant', 'copy-from', url, 'acme', '--at', inTokyo, '--yes'])).toMatchObject({
    replaced: true,
    point: { timeMs: pointMs, cluster: client.clusterId, isComplete: true, assumedZone: 'Asia/Tokyo' },
  });
  expect([await acme.names(), await other.names()]).toEqual([['Ada'], ['Bob', 'Cy']]);
  await flotilla('node', ['status', '--json']);
  await Promise.all([members.stop(1), members.stop(0)]);

  const at = new Date(pointMs).toJSON();
  expect(await json('deno', ['backup', 'inspect', url])).toMatchObject({ tenants: { count: 2 }, exactness: 'exact' });
  const { code, output } = await flotilla('deno', ['restore', url, '--at', inTokyo, '--data-folder', 'data']);
  expect(code, output).toBe(0);
  for (const text of [at, 'Asia/Tokyo']) expect(output).toContain(text);
  {
    const { migrations, commands, queries } = await import(MODULE.href);
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const deploy = { migrations: migrations.slice(0, 1), commands, queries, module: MODULE, numGroups: 4 };
    await using member = await replicateSqlite({ ...deploy, listen, folder: `${home}/data`, backups });
    await member.ready();
    // It needs no secrets for the place of its own backups.
    // The restored cluster may have a point of its own by now, so the earlier cluster must be named.
    const report = await member.copyFrom(url, {
      key: 'trial',
      sourceKey: 'other',
      at: pointMs,
      cluster: client.clusterId,
    });
    expect(report).toMatchObject({ backupAtMs: pointMs, point: { cluster: client.clusterId } });
    const restored = (await member.client()).machine();
    const names = ['acme', 'other', 'trial'].map((key) => restored.of(key, PATIENT).names?.());
    expect(await Promise.all(names)).toEqual([['Ada'], ['Bob'], ['Bob']]);
  }

  const wanted = { from: url, at, credentials, encryptionKey, folder: members.at('again') };
  const failure = (options: object): Promise<unknown> =>
    restore({ ...wanted, ...options }).catch((error: Error) => (printed.push(error.message), error));
  const progress: RestoreProgress[] = [];
  const result = await restore({ ...wanted, folder: members.at('program'), onProgress: (step) => progress.push(step) });
  expect(result).toMatchObject({ backupAtMs: pointMs, lackedTenants: [], servers: [{ nodeId: 1 }] });
  expect(progress.at(-1)).toMatchObject({ stage: 'writing', totalBytes: progress.at(-1)?.doneBytes });
  const abort = new AbortController();
  expect(await failure({ signal: abort.signal, onProgress: () => abort.abort() })).toMatchObject({ code: 'Aborted' });
  for (const key of [undefined, `not ${encryptionKey}`]) {
    expect(await failure({ encryptionKey: key })).toMatchObject({ details: { argument: 'encryptionKey' } });
  }
  const wrongSecret = { FLOTILLA_BACKUP_SECRET_ACCESS_KEY: 'wrong' };
  expect(await json('node', ['backup', 'list', url], wrongSecret)).toMatchObject({ code: 'Unauthorized', exitCode: 6 });
  const listing = await (await s3.fetch('?list-type=2')).text();
  for (const [pack] of listing.matchAll(/shop\/[^<]+\.pack/g)) await s3.fetch(pack, { method: 'DELETE' });
  expect(await failure({})).toMatchObject({ code: 'StorageCorrupt' });
  expect(existsSync(wanted.folder)).toBe(false);

  const all = [...printed, ...members.running.map((member) => member.output)].join('\n');
  for (const secret of [encryptionKey, ...Object.values(credentials)]) expect(all).not.toContain(secret);
});
