import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  commandLine,
  Fleet,
  freePorts,
  type ProcessResult,
  runtimesInUse,
  Server,
  temporaryFolder,
  type TemporaryFolder,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run, start } from './harness/program.js';

/** A refusal must be one line on standard error, without a stack trace. */
function expectRefusal(ran: ProcessResult, code: number, said: RegExp): void {
  expect(ran.stderr).toMatch(said);
  expect(ran.stderr, 'no stack').not.toMatch(/^\s+at /m);
  expect(ran).toMatchObject({ code, stdout: '' });
}

describe('an invalid configuration is refused', () => {
  /** The content of the data folder after the process exited. */
  const held = new WeakMap<ProcessResult, readonly string[]>();
  const serve = async (
    flags: readonly string[],
    env: Record<string, string> = {},
    file?: string,
  ): Promise<ProcessResult> => {
    await using folder = await temporaryFolder();
    const config = join(folder.path, 'flotilla.json');
    const [port, http] = await freePorts(2);
    if (file !== undefined) await writeFile(config, file);
    const ran = await run(
      [
        'serve',
        '--listen',
        `ws://127.0.0.1:${port}`,
        '--http',
        `http://127.0.0.1:${http}`,
        ...(file === undefined ? [] : ['--config', config]),
        ...flags,
      ],
      { cwd: folder.path, env },
    );
    if (ran.code === 2) held.set(ran, await readdir(join(folder.path, 'flotilla-data')).catch(() => []));
    return ran;
  };

  test.concurrent.each([
    [
      'an unknown flag',
      ['--election-timout-ms', '5'],
      /unknown option '--election-timout-ms'[\s\S]*--election-timeout-ms/,
    ],
    ['not a number', ['--num-groups', 'eight'], /--num-groups must be a number, not "eight"/],
    ['a number out of bounds', ['--num-groups', '0'], /numGroups: .*0/],
    ['a fraction', ['--num-groups', '2.5'], /numGroups: .*2\.5/],
    ['an invalid address', ['--seeds', 'ws://'], /seeds?.*ws:/],
    ['a heartbeat as long as the election timeout', ['--heartbeat-ms', '500'], /heartbeatMs: .*500.*election/],
    ['an unknown level', ['--log-level', 'loud'], /logLevel: "loud" is not one of debug, info, warn, error/],
    ['incomplete TLS settings', ['--tls-ca', 'ca.pem'], /tlsCa, tlsCert and tlsKey go together/],
    ['missing TLS files', ['--tls-ca', 'a', '--tls-cert', 'b', '--tls-key', 'c'], /tlsCa: the file a cannot be read/],
  ] satisfies [string, string[], RegExp][])('%s: %j', async (_, flags, said) => {
    const ran = await serve(flags);
    expectRefusal(ran, 2, said);
    expect(held.get(ran), 'no log was begun').not.toContain('log-0');
  });

  test.concurrent.each([
    ['a scheme that no transport has', ['--listen', 'tcp://127.0.0.1:7'], /tcp:\/\/127\.0\.0\.1:7/],
    ['an invalid http address', ['--http', 'nowhere'], /http: "nowhere" must be a URL/],
    [
      'plaintext beyond loopback',
      ['--listen', 'ws://0.0.0.0:0', '--advertise', 'ws://192.0.2.1:7'],
      /0\.0\.0\.0[\s\S]*(insecure|loopback|TLS|wss)/,
    ],
  ] satisfies [string, string[], RegExp][])('%s: %j', async (_, flags, said) => {
    expectRefusal(await serve(flags), 2, said);
  });

  test.concurrent('an unknown key in the file, with a suggestion', async () => {
    const ran = await serve([], {}, '{"elektionTimeoutMs": 500}');
    expectRefusal(
      ran,
      2,
      /unknown setting "elektionTimeoutMs" in .*flotilla\.json, line 1; did you mean "electionTimeoutMs"\?/,
    );
  });

  test.concurrent('a value of the wrong type in the file', async () => {
    expectRefusal(
      await serve([], {}, '{"numGroups": "8"}'),
      2,
      /numGroups in .*flotilla\.json, line 1 must be a number/,
    );
  });

  test.concurrent('a file that is not JSON, or is missing', async () => {
    expectRefusal(await serve([], {}, '{"numGroups": 8'), 2, /flotilla\.json is not valid JSON/);
    expectRefusal(await serve(['--config', '/nowhere/at-all.json']), 2, /\/nowhere\/at-all\.json cannot be read/);
  });

  test.concurrent('an unknown variable, with a suggestion', async () => {
    const ran = await serve([], { FLOTILLA_NUM_GROUP: '8' });
    expectRefusal(
      ran,
      2,
      /unknown setting "FLOTILLA_NUM_GROUP" in the environment; did you mean "FLOTILLA_NUM_GROUPS"\?/,
    );
  });

  test.concurrent('flags win over variables, variables over the file, the file over defaults', async () => {
    const ran = await serve(
      ['--print-config', '--tick-ms', '40'],
      { FLOTILLA_TICK_MS: '30', FLOTILLA_HEARTBEAT_MS: '60' },
      '{"tickMs": 20, "heartbeatMs": 20, "electionTimeoutMs": 700}',
    );
    expect(ran).toMatchObject({ code: 0, stderr: '' });
    for (const line of [
      'tickMs = 40  (flag)',
      'heartbeatMs = 60  (environment)',
      'electionTimeoutMs = 700  (file)',
      'replicationFactor = 3  (default)',
    ]) {
      expect(ran.stdout.split('\n')).toContain(line);
    }
  });

  test.concurrent('an unknown command, with a suggestion', async () => {
    expectRefusal(await run(['sevre']), 2, /unknown command 'sevre'[\s\S]*serve/);
  });

  test.concurrent('no cluster found', async () => {
    await using folder = await temporaryFolder();
    const ran = await run(['kv', 'get', 'x'], { cwd: folder.path });
    expectRefusal(ran, 2, /no cluster found: .*flotilla dev.*--endpoints/);
  });

  test.concurrent('an endpoint that is not an address', async () => {
    expectRefusal(await run(['status', '--endpoints', 'localhost']), 2, /"localhost" is not an address/);
  });
});

describe.each(runtimesInUse)('startup failures of a server on %s', (runtime) => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { count: 1, groups: 2, runtimes: [runtime] });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  const another = async (name: string, settings: Record<string, unknown>): Promise<ProcessResult> => {
    const server = new Server({
      folder: join(folder.path, name),
      ports: await freePorts(2),
      settings: { numGroups: 2 },
      runtime,
    });
    const running = server.start({ seeds: [server.listen], ...settings });
    return await running.ended;
  };

  test('a port for peers that is taken: AddressInUse', async () => {
    const listen = servers.list[0]?.listen;
    expectRefusal(
      await another('port-taken', { listen: [listen], seeds: [listen], founders: 1, startWaitMs: 0 }),
      4,
      new RegExp(`${listen}.*(taken|in use)`),
    );
  });

  test('a port for HTTP that is taken: AddressInUse', async () => {
    const http = servers.list[0]?.http;
    expectRefusal(
      await another('http-taken', { http, startWaitMs: 0 }),
      4,
      new RegExp(`${http} is taken by another process; give another one with --http`),
    );
  });

  test('two processes on one data folder: StorageLocked, with the folder and the other’s pid', async () => {
    const first = servers.list[0];
    const ran = await another('locked', { dataFolder: first?.data });
    expectRefusal(ran, 7, new RegExp(`${first?.data}\\S* is in use by process ${first?.process.pid}\\.`));
    expect((await first?.status())?.lifecycle).toBe('ready');
  });

  test('no seeds and nothing to restart from: JoinNoSeeds, at once', async () => {
    expectRefusal(await another('no-seeds', { seeds: [] }), 2, /seeds/);
  });

  test('a data folder that cannot be created', async () => {
    const file = join(folder.path, 'a-file');
    await writeFile(file, '');
    expectRefusal(await another('no-folder', { dataFolder: join(file, 'data') }), 7, /a-file/);
  });

  test('no seed answers: the server fails after the configured number of attempts', async () => {
    const [port, ...own] = await freePorts(3);
    // The seed is smaller than its own address, so it must join instead of bootstrapping.
    const server = new Server({ folder: join(folder.path, 'alone'), ports: own, runtime });
    const running = server.start({
      seeds: [`ws://127.0.0.1:${port}`],
      joinRetryMaxAttempts: 2,
      joinRetryMaxBackoffMs: 20,
    });
    expectRefusal(await running.ended, 4, /join/i);
  });

  test('SIGINT during the join stops the server cleanly', async () => {
    const [port, own, http] = await freePorts(3);
    const config = [
      '--seeds',
      `ws://127.0.0.1:${port}`,
      '--listen',
      `ws://127.0.0.1:${own}`,
      '--http',
      `http://127.0.0.1:${http}`,
    ];
    await using cwd = await temporaryFolder();
    const running = start(['serve', ...config], { cwd: cwd.path, on: commandLine(runtime) });
    await running.until('a join attempt has failed', () => running.stderr.includes('join.attempt_failed'));
    expect(await running.end('SIGINT')).toMatchObject({ code: 0 });
  });
});
