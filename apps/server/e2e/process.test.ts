import { execFileSync } from 'node:child_process';
import { constants } from 'node:fs';
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  answersOk,
  commandLine,
  Fleet,
  freePorts,
  killOnExit,
  type RuntimeName,
  runtimesInUse,
  sendSignal,
  Server,
  statusAt,
  Subprocess,
  temporaryFolder,
  type TemporaryFolder,
  until,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';

describe('signals', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { settings: { electionTimeoutMs: 2_000 } });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  const serverOn = (runtime: RuntimeName): Server =>
    servers.list.find((server) => server.runtime === runtime) ?? expect.fail(`no server runs on ${runtime}`);

  /** The groups that a server leads, once the leaders are spread and so no longer move by themselves. */
  const ledOnceSpread = async (server: Server): Promise<number[]> =>
    await until('the leaders are spread', async () => {
      const led = (await servers.statuses()).map(({ groups }) =>
        groups.filter(({ role }) => role === 'leader').map(({ group }) => group),
      );
      const counts = led.map((groups) => groups.filter((group) => group > 0).length);
      return counts.toSorted((a, b) => a - b).join() === '2,3,3' && led[servers.list.indexOf(server)];
    });

  test('in a rolling restart under load, each server transfers its leaderships after SIGTERM', async () => {
    await using connected = await connect(servers.endpoints);
    await using load = new CountingLoad(connected.client, 'rolling', 16);
    for (const server of servers.list) {
      const led = await ledOnceSpread(server);
      const { code, stderr } = await server.stop();
      expect(code).toBe(0);
      const [, stopping = ''] = stderr.split('server.stopping');
      const [beforeEnd = ''] = stopping.split('lifecycle.changed phase=stopping');
      const handedOver = [...beforeEnd.matchAll(/leader\.changed group=(\d+) leader=[1-9]/g)].map(([, group]) =>
        Number(group),
      );
      expect(handedOver).toEqual(expect.arrayContaining(led));
      expect(stderr).toContain('stillLed=[]');
      server.start();
      await server.ready();
      await servers.settled();
    }
    await load.verify();
  });

  test.each(runtimesInUse)('SIGHUP does not stop a server without certificates, on %s', async (runtime) => {
    const server = serverOn(runtime);
    server.process.signal('SIGHUP');
    await server.logs('certificate.none');
    expect(await server.get('/livez')).toMatchObject({ status: 200 });
  });

  test.each(runtimesInUse)('a second SIGTERM stops a server at once, on %s', async (runtime) => {
    const leaving = serverOn(runtime);
    const others = servers.list.filter((server) => server !== leaving);
    await ledOnceSpread(leaving);
    // A leadership transfer to paused servers takes some time.
    for (const server of others) server.pause();
    try {
      leaving.process.signal('SIGTERM');
      await leaving.logs('server.stopping');
      const again = setInterval(() => leaving.process.signal('SIGTERM'), 50);
      const ended = await leaving.process.ended;
      clearInterval(again);
      expect(ended.code).toBe(130);
      expect(ended.stderr).not.toContain('server.stopped');
    } finally {
      for (const server of others) server.resume();
    }
    leaving.start();
    await servers.settled();
  });
});

describe.each(runtimesInUse)('the log output of a server on %s', (runtime) => {
  let folder: TemporaryFolder;
  beforeAll(async () => {
    folder = await temporaryFolder();
  });
  afterAll(async () => {
    await folder?.[Symbol.asyncDispose]();
  });

  test('the server keeps running when its log pipe is closed', async () => {
    const server = new Server({
      folder: join(folder.path, 'gone'),
      ports: await freePorts(2),
      settings: { numGroups: 1 },
      runtime,
    });
    const { child } = server.start({ seeds: [server.listen] });
    await server.ready();
    child.stderr?.destroy();
    child.kill('SIGHUP');
    // Each SIGHUP logs a line, which the process must survive.
    child.kill('SIGHUP');
    for (let look = 0; look < 5; look++) expect((await server.get('/livez')).status).toBe(200);
    child.kill('SIGTERM');
    expect(await server.process.ended).toMatchObject({ code: 0 });
  });

  test.skipIf(process.platform !== 'linux').each([
    ['a pipe', `exec "$@" 2>"$PIPE"`],
    // `script` puts a terminal between the server and the pipe. The terminal blocks when the pipe does.
    ['a terminal', `exec script --quiet --command "$*" /dev/null >"$PIPE" 2>&1`],
  ])('the server starts, serves and stops while its log goes to %s that is full', async (what, shell) => {
    const fifo = join(folder.path, what.replace(' ', '-'));
    execFileSync('mkfifo', [fifo]);
    // A FIFO that is opened for reading and writing needs no other end. It is then filled completely.
    await using pipe = await open(fifo, constants.O_RDWR | constants.O_NONBLOCK);
    for (const size of [4_096, 1]) await fill(pipe, size);
    const [port, http] = await freePorts(2);
    const { command, args } = commandLine(runtime);
    const listen = `ws://127.0.0.1:${port}`;
    const flags = [
      `--listen=${listen}`,
      `--seeds=${listen}`,
      '--founders=1',
      `--http=http://127.0.0.1:${http}`,
      '--log-level=debug',
    ];
    await using _shell = new Subprocess(
      'sh',
      ['-c', shell, 'sh', command, ...args, 'serve', ...flags, '--num-groups=64'],
      {
        cwd: folder.path,
        env: { PATH: process.env['PATH'], PIPE: fifo },
        inheritEnv: false,
        logFile: '/dev/null',
      },
    );
    await until('the server is ready', async () => await answersOk(`http://127.0.0.1:${http}/readyz`));
    const { pid } = await statusAt(`http://127.0.0.1:${http}`);
    using _server = killOnExit(pid);
    sendSignal(pid, 'SIGTERM');
    await until('the server has exited', async () => await hasExited(pid));
  });
});

async function fill(pipe: FileHandle, size: number): Promise<void> {
  try {
    for (;;) await pipe.write(new Uint8Array(size));
  } catch (error) {
    expect(error).toMatchObject({ code: 'EAGAIN' });
  }
}

/** Whether a process has exited, even if it is still a zombie. */
async function hasExited(pid: number): Promise<boolean> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => 'State:\tX');
  return /^State:\s+[ZX]/m.test(status);
}
