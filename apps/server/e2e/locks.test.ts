import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Fleet, Subprocess, type TemporaryFolder, temporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { FencedDatabase } from './harness/fenced-database.js';
import { run, start } from './harness/program.js';

/** For a holder whose lease the test lets expire. It needs the lease only for its first write. */
const EXPIRING_MS = 3_000;
/** For a holder that must keep its lease, however slow the computer is. */
const LASTING_MS = 600_000;
const HOLDER = fileURLToPath(new URL('harness/lock-holder.ts', import.meta.url));

describe('locks of real processes', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let database: FencedDatabase;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: 2 });
    database = await FencedDatabase.start();
  });
  afterAll(async () => {
    await database?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  const flotilla = (...words: string[]): Subprocess =>
    start([...words.slice(0, 2), '--endpoints', servers.endpoints.join(), ...words.slice(2)], { cwd: folder.path });

  /** Starts a program that writes to the database under a lock, and waits for its first write. */
  const holder = async (name: string, care: 'careful' | 'careless', ttlMs = LASTING_MS): Promise<Subprocess> => {
    const words = [HOLDER, servers.endpoints.join(), name, String(ttlMs), database.url, care];
    const running = new Subprocess(process.execPath, words, { cwd: folder.path });
    await writes(running);
    return running;
  };
  const writes = async (running: Subprocess): Promise<void> => {
    const before = database.writesOf(running.pid);
    database.confirm(running.pid);
    await running.until('the holder writes', () => database.writesOf(running.pid) > before);
  };

  test('a holder that was paused beyond its TTL does no more work after it resumes', async () => {
    const paused = await holder('careful', 'careful', EXPIRING_MS);
    paused.signal('SIGSTOP');
    const next = await holder('careful', 'careful');
    const before = database.writesOf(paused.pid);
    database.confirm(paused.pid);
    paused.signal('SIGCONT');
    expect((await paused.ended).stdout).toMatch(/lost/);
    expect(database.writesOf(paused.pid)).toBe(before);
    await writes(next);
    await next.end('SIGKILL');
  });

  test('the fencing token stops a holder that ignores the lock’s signal', async () => {
    const paused = await holder('careless', 'careless', EXPIRING_MS);
    paused.signal('SIGSTOP');
    const next = await holder('careless', 'careless');
    database.confirm(paused.pid);
    paused.signal('SIGCONT');
    expect((await paused.ended).stdout).toMatch(/refused/);
    await writes(next);
    await next.end('SIGKILL');
  });

  test('a holder that is cut off from the cluster stops by itself', async () => {
    const alone = await holder('alone', 'careful', EXPIRING_MS);
    for (const server of servers.list) server.pause();
    try {
      await until('it stops', () => {
        database.confirm(alone.pid);
        return !alone.isRunning;
      });
    } finally {
      for (const server of servers.list) server.resume();
    }
    expect((await alone.ended).stdout).toMatch(/lost/);
    const next = await holder('alone', 'careful');
    await next.end('SIGKILL');
  });

  test('flotilla lock runs one command at a time, and exits with the command’s code', async () => {
    const file = join(folder.path, 'order');
    const script = `echo begin >> ${file}; sleep 0.3; echo end >> ${file}; exit 7`;
    const running = [1, 2, 3].map(() => flotilla('lock', 'job', '--', 'sh', '-c', script));
    for (const { ended } of running) expect((await ended).code).toBe(7);
    expect(await readFile(file, 'utf8')).toBe('begin\nend\n'.repeat(3));
    const tried = flotilla('lock', 'job', '--ttl-ms', '60000', '--', 'sh', '-c', 'echo held; exec sleep 60');
    await until('the lock is held', () => tried.stdout.includes('held'));
    expect((await flotilla('lock', 'job', '--try', '--', 'true').ended).code).toBe(4);
    expect(await tried.end('SIGTERM')).toMatchObject({ code: 143 });
    expect((await flotilla('lock', 'job', '--try', '--', 'true').ended).code).toBe(0);
  });

  test.skipIf(process.platform === 'win32')(
    'a command ends when flotilla is killed or its lease is revoked',
    async () => {
      await using connected = await connect(servers.endpoints);
      const { client } = connected;
      const revokeAll = async (): Promise<void> => {
        for (const { id } of await client.leases.list()) await client.leases.revoke(id);
      };
      for (const how of ['killed', 'revoked'] as const) {
        const file = join(folder.path, how);
        const script = `trap 'echo stopped >> ${file}; exit' TERM; trap 'echo hangup >> ${file}' HUP; echo $$ > ${file}; while :; do sleep 0.1; done`;
        const running = flotilla('lock', how, '--ttl-ms', String(LASTING_MS), '--', 'sh', '-c', script);
        const text = async (): Promise<string> => await readFile(file, 'utf8').catch(() => '');
        await until('the command runs', async () => (await text()) !== '');
        running.signal('SIGHUP');
        await until('a signal is passed on', async () => (await text()).includes('hangup'));
        if (how === 'killed') running.signal('SIGKILL');
        else await revokeAll();
        await until('the command is stopped', async () => (await text()).includes('stopped'));
        if (how === 'revoked') expect(await running.ended).toMatchObject({ code: 4 });
        else await revokeAll();
        await (await client.lock(how)).release();
      }
    },
  );

  test('flotilla elect reports the leader', async () => {
    expect((await flotilla('elect', 'boss', '--observe', 'true').ended).code).toBe(2);
    const observer = flotilla('elect', 'boss', '--observe', '--json');
    await until('the status shows no leader', () => observer.stdout.includes('null'));
    const leader = flotilla('elect', 'boss', '--value', 'ada');
    await until('it says who leads', () => observer.stdout.includes('"value":"ada"'));
    // The observer can hear of the leader before the leader does.
    await until('the candidate knows that it leads', () => leader.stdout.includes('leading'));
    expect((await leader.end('SIGINT')).code).toBe(0);
    await until('the resignation is reported', () => observer.stdout.split('null').length === 3);
    expect((await observer.end('SIGINT')).code).toBe(0);
  });

  test('flotilla lease grants, shows, renews and revokes a lease', async () => {
    const lease = async (...words: string[]): Promise<{ code: number | null; stdout: string }> =>
      await run(['lease', ...words, '--endpoints', servers.endpoints.join(), '--json'], { cwd: folder.path });
    const { id } = JSON.parse((await lease('grant', '--key', 'a', '--ttl-ms', '60000')).stdout) as { id: number };
    expect(JSON.parse((await lease('show', String(id))).stdout)).toMatchObject({ id, ttlMs: 60_000, keys: [] });
    expect(JSON.parse((await lease('keep-alive', String(id))).stdout)).toEqual({ id, ttlMs: 60_000 });
    expect((await lease('revoke', String(id))).code).toBe(0);
    expect((await lease('show', String(id))).code).toBe(3);
  });
});
