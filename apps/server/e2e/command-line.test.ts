import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  commandLine,
  Fleet,
  type ProcessResult,
  runtimeOfServer,
  Subprocess,
  type TemporaryFolder,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, pipelined } from './harness/client.js';
import { NO_COMPLAINT, run, start } from './harness/program.js';

const ANY_BYTES = Uint8Array.from({ length: 1_000 }, (_, at) => (at * 7) % 256);

describe('the command line', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  const flotilla = async (...args: readonly string[]): Promise<ProcessResult> =>
    await run(args, { cwd: folder.path, env: { FLOTILLA_ENDPOINTS: servers.endpoints.join() } });

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { count: 1, groups: 2 });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  /** Runs a script of the shell, in which `"$@"` is the program. */
  const shell = async (script: string): Promise<ProcessResult> => {
    const { command, args } = commandLine(runtimeOfServer(0));
    return await new Subprocess('bash', ['-c', `set -o pipefail; ${script}`, 'bash', command, ...args], {
      cwd: folder.path,
      env: { FLOTILLA_ENDPOINTS: servers.endpoints.join() },
    }).ended;
  };

  test('--keyspace takes a name; keyspace list shows it, and keyspace drop needs --yes', async () => {
    expect(await flotilla('kv', 'txn', '--keyspace', 'orders', '--then', 'put a 1', '--then', 'put b 2')).toMatchObject(
      { code: 0 },
    );
    expect(await flotilla('kv', 'scan', '--keyspace', 'orders', '--atomic')).toMatchObject({ stdout: 'a\t1\nb\t2\n' });
    expect(await shell('"$@" lock job -- "$@" kv put --keyspace orders --lock a 3')).toMatchObject({ code: 0 });
    expect(await flotilla('keyspace', 'drop', 'orders')).toMatchObject({ code: 6 });
    const listed = await flotilla('keyspace', 'list', '--json');
    expect(JSON.parse(listed.stdout).keyspaces).toContainEqual({
      name: 'orders',
      group: expect.any(Number),
      keyCount: 2,
    });
    expect(await flotilla('keyspace', 'drop', 'orders', '--yes')).toMatchObject({ code: 0 });
    expect(await flotilla('keyspace', 'drop', 'orders', '--yes')).toMatchObject({ code: 3 });
  });

  test('binary values survive a round trip from a file or a pipe to a file', async () => {
    const [from, to] = [join(folder.path, 'from'), join(folder.path, 'to')];
    await writeFile(from, ANY_BYTES);
    for (const put of [`"$@" kv put blob --file '${from}'`, `"$@" kv put blob - <'${from}'`]) {
      expect(await shell(`${put} && "$@" kv get blob --raw >'${to}'`)).toMatchObject({ code: 0, stderr: NO_COMPLAINT });
      expect(Uint8Array.from(await readFile(to))).toEqual(ANY_BYTES);
    }
  });

  test('a binary key is printed in a form that can be typed back', async () => {
    await flotilla('kv', 'put', '--base64', '/wA=', 'AAEC');
    const [line = ''] = (await flotilla('kv', 'scan')).stdout.split('\n').filter((each) => each.startsWith('base64:'));
    expect(line).toBe('base64:/wA=\t"\\u0000\\u0001\\u0002"');
    expect((await flotilla('kv', 'scan', '--base64', '--end', '/wE=')).stdout).toContain(line);
    expect(await flotilla('kv', 'del', '--base64', line.split('\t')[0] ?? '')).toMatchObject({ stdout: 'deleted 1\n' });
  });

  test('a value that begins with a dash is stored, or the error explains how to pass it', async () => {
    expect(await flotilla('kv', 'put', 'temperature', '-5')).toMatchObject({ code: 0 });
    expect(await flotilla('kv', 'get', 'temperature')).toMatchObject({ stdout: '-5\n' });
    const refused = await flotilla('kv', 'put', 'flags', '--verbose');
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(' -- ') });
    expect(await flotilla('kv', 'put', 'flags', '--', '--verbose')).toMatchObject({ code: 0 });
  });

  test('with --json an error is one line of JSON on standard error', async () => {
    const missing = await flotilla('kv', 'get', 'nothing', '--json');
    expect(missing).toMatchObject({ code: 3, stdout: '' });
    expect(JSON.parse(missing.stderr)).toMatchObject({ code: 'NotFound', details: {}, outcome: 'definite' });
    const wrong = await flotilla('kv', 'get', 'a', '--json', '--keyspce', '1');
    expect(wrong.code).toBe(2);
    expect(JSON.parse(wrong.stderr)).toMatchObject({
      code: 'InvalidArgument',
      message: expect.stringContaining('--keyspace'),
    });
  });

  test('a command exits silently when its output pipe is closed', async () => {
    await using connected = await connect(servers.endpoints);
    // Larger than a pipe's buffer.
    await pipelined(2_000, 200, async (place) => {
      await connected.client.put(`many/${place}`, 'x'.repeat(200));
    });
    const ran = await shell('"$@" kv scan many/ | head -n 1');
    expect(ran).toMatchObject({ code: 0, stderr: NO_COMPLAINT });
    expect(ran.stdout).toMatch(/^many\/0\tx+\n$/);
    expect(await shell('"$@" --help | true')).toMatchObject({ code: 0, stderr: '' });
    await connected.client.delete({ prefix: 'many/' });
  });

  test('kv watch --count counts new events, not those that --start-revision replays', async () => {
    for (const value of ['one', 'two']) await flotilla('kv', 'put', 'seen', value);
    const env = { FLOTILLA_ENDPOINTS: servers.endpoints.join() };
    const watch = start(['kv', 'watch', 'seen', '--start-revision', '1', '--count', '1'], { cwd: folder.path, env });
    await until('the replayed events are printed', async () => watch.stderr.includes('watching'));
    await flotilla('kv', 'put', 'seen', 'three');
    const values = (await watch.ended).stdout.trimEnd().split('\n').map((line) => line.split('\t')[1]); // prettier-ignore
    expect(values).toEqual(['one', 'two', 'three']);
    const limited = await flotilla('kv', 'watch', 'seen', '--start-revision', '1', '--limit', '1');
    expect(limited.stdout).toBe('PUT    seen\tone\n');
  });

  test('bench reports what it measured, and removes its own keys only', async () => {
    await flotilla('kv', 'put', 'flotilla-bench/mine', 'kept');
    const ran = await flotilla('bench', '--only', 'get', '--seconds', '1', '--keys', '5', '--clients', '2', '--json');
    expect(ran).toMatchObject({ code: 0, stderr: '' });
    expect(JSON.parse(ran.stdout)).toMatchObject({ clients: 2, get: { perSecond: expect.any(Number) as number } });
    expect((await flotilla('kv', 'del', '--prefix', 'flotilla-bench/')).stdout).toBe('deleted 1\n');
  });

  test('--check-config validates the settings and starts nothing', async () => {
    const config = join(folder.path, 'config.json');
    await writeFile(config, '\uFEFF{\r\n  // as saved on Windows\r\n  "nodeName": "Käthe",\r\n}\r\n', 'utf16le');
    const good = await flotilla('serve', '--config', config, '--check-config');
    expect(good).toMatchObject({ code: 0, stdout: expect.stringContaining('valid') });
    const bad = await flotilla('serve', '--config', config, '--check-config', '--listen', 'ws://0.0.0.0:1');
    expect(bad).toMatchObject({ code: 2, stderr: expect.stringContaining('listen') });
  });

  test('the exit code of health says whether a server is serving', async () => {
    await using own = await Fleet.start(join(folder.path, 'health'), { count: 1, groups: 1 });
    const server = own.at(1);
    const health = async (...args: readonly string[]): Promise<ProcessResult> =>
      await run(['health', ...args], { cwd: folder.path, env: { FLOTILLA_ENDPOINTS: server.listen } });
    await server.ready();
    expect(await health()).toMatchObject({ code: 0 });
    expect(await health('--http', server.http)).toMatchObject({ code: 0 });
    await server.kill();
    for (const how of [[], ['--http', server.http]]) {
      const { code, stdout } = await health('--json', ...how);
      expect(code).toBe(4);
      expect(JSON.parse(stdout)).toMatchObject({ healthy: false, servers: [{ healthy: false }] });
    }
  });
});
