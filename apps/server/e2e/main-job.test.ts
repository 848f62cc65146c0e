import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import {
  freePort,
  freePorts,
  killOnExit,
  occupy,
  repository,
  statusAt,
  statusesAt,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { isAlive } from '../src/dev/server-process.js';
import { DevCluster } from './harness/dev-cluster.js';
import { NO_COMPLAINT, run } from './harness/program.js';
import { step } from './harness/step.js';

test('a user runs flotilla dev, uses the cluster, breaks it and runs it again', async () => {
  await using folder = await temporaryFolder();
  const [basePort = 0] = await freePorts(6);
  let dev = await DevCluster.start(folder.path, basePort);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => await dev[Symbol.asyncDispose]());
  let clusterId: string | null;

  const startDev = async (): Promise<void> => {
    dev = await DevCluster.start(folder.path, basePort);
  };
  /** Runs a command in the same folder. */
  const flotilla = async (...args: string[]): Promise<string> => {
    const ran = await run(args, { cwd: folder.path });
    expect(ran, `${args.join(' ')}: ${ran.stderr}`).toMatchObject({ code: 0, stderr: NO_COMPLAINT });
    return ran.stdout;
  };

  await step(
    'starts three servers without a terminal and prints their addresses, the leaders and the next commands',
    async () => {
      const statuses = await dev.statuses();
      expect(new Set(statuses.map((status) => status.clusterId)).size).toBe(1);
      clusterId = statuses[0]?.clusterId ?? null;
      const said = dev.process.stdout;
      for (const [place, node] of dev.file.nodes.entries()) {
        expect(node.listen).toBe(`ws://127.0.0.1:${basePort + place}`);
        expect(said).toMatch(new RegExp(`^${node.name}\\s+\\d+\\s+\\d+\\s+${node.listen}\\s+${node.http}$`, 'm'));
      }
      for (let group = 1; group <= 8; group++) {
        expect(said).toMatch(new RegExp(`^${group}\\s+node-[123]\\s+\\d+\\s+128(\\s+node-[123]){3}$`, 'm'));
      }
      expect(said).toMatch(/^0 \(metadata\)\s+node-[123]/m);
      expect(said).toContain('npx flotilla kv put greeting hello');
      expect(said, 'no colours where there is no terminal').not.toContain('\u001b');
      expect(dev.process.stderr).toBe('');
      // Standard input was closed before the first server started.
      expect(dev.process.isRunning).toBe(true);
    },
  );

  await step('pages of this computer may connect, and no others', async () => {
    const statusFor = async (origin: string): Promise<number | undefined> => {
      const headers = { origin, connection: 'upgrade', upgrade: 'websocket' };
      const [answer] = (await once(get(`http://127.0.0.1:${basePort}`, { headers }), 'response')) as [IncomingMessage];
      return answer.resume().statusCode;
    };
    // An allowed origin gets as far as the subprotocol, which this request lacks.
    const origins = ['http://localhost:5173', 'null', 'http://localhost.example'];
    expect(await Promise.all(origins.map(statusFor))).toEqual([400, 403, 403]);
  });

  await step('the leaders of the data groups are spread evenly', async () => {
    const counts = await until('leaders are spread', async () => {
      const led = (await dev.statuses()).map(
        (status) => status.groups.filter((group) => group.group > 0 && group.role === 'leader').length,
      );
      return led.reduce((sum, count) => sum + count, 0) === 8 && Math.max(...led) - Math.min(...led) <= 1 && led;
    });
    expect(counts.toSorted()).toEqual([2, 3, 3]);
  });

  await step('the suggested commands work verbatim', async () => {
    expect(await flotilla('kv', 'put', 'greeting', 'hello')).toMatch(/\S/);
    expect(await flotilla('kv', 'get', 'greeting')).toContain('hello');
    expect(await flotilla('status')).toContain('node-3');
    expect(await flotilla('groups')).toMatch(/\b8\b/);
    // A status waits only 1.5 s for each server.
    const status = await until('the status reaches all servers', async () => {
      const read = JSON.parse(await flotilla('status', '--json')) as { readonly nodes: readonly { pid: unknown }[] };
      return read.nodes.every(({ pid }) => pid !== null) && read;
    });
    const statuses = await dev.statuses();
    expect(status.nodes).toHaveLength(3);
    for (const { id, pid } of statuses) {
      expect(status.nodes).toContainEqual(expect.objectContaining({ id, pid, lifecycle: 'ready' }));
    }
  });

  await step(
    'a server that dies is reported with the command that starts it again, and that command brings it back',
    async () => {
      const victim = dev.file.nodes[1];
      const before = await statusAt(victim?.http ?? '');
      process.kill(before.pid, 'SIGKILL');
      const command = await until('the death is reported', () =>
        /^Start it again with: {2}(npx flotilla serve --config \S+)$/m.exec(dev.process.stdout)?.at(1),
      );
      expect(dev.process.stdout).toMatch(
        new RegExp(`^${victim?.name} \\(pid ${before.pid}\\) died by SIGKILL; the others go on`, 'm'),
      );
      expect(await flotilla('kv', 'get', 'greeting')).toContain('hello');
      // npx would run the repository's prepare script, which replaces the builds that other tests are running.
      const env = { npm_config_ignore_scripts: 'true', XDG_STATE_HOME: join(dev.cwd, 'state') };
      const terminal = new Subprocess('/bin/sh', ['-c', command], { cwd: repository, env });
      const status = await until('it is ready again', async () => {
        const [now] = await statusesAt([victim?.http ?? '']);
        return now?.lifecycle === 'ready' && now;
      });
      using _ = killOnExit(status.pid);
      expect(status).toMatchObject({ id: before.id, incarnation: before.incarnation, clusterId });
      await until('flotilla dev reports that the server is back', () =>
        dev.process.stdout.includes(`${victim?.name} is back`),
      );
      // As Ctrl-C in that terminal.
      process.kill(status.pid, 'SIGINT');
      expect(await terminal.ended).toMatchObject({ code: 0 });
    },
  );

  await step('an interrupt stops it cleanly: exit code 0, no process left', async () => {
    const pids = (await dev.statuses()).map((status) => status.pid);
    expect(pids.length).toBeGreaterThanOrEqual(2);
    expect(await dev.stop()).toMatchObject({ code: 0, stderr: '' });
    expect(dev.process.stdout).toContain('stopped; the data is kept');
    expect(pids.filter(isAlive)).toEqual([]);
  });

  await step('a restart reports that its ports are taken, uses others, and keeps all data', async () => {
    await using _ = await occupy([basePort, basePort + 1, basePort + 2, basePort + 4]);
    await startDev();
    for (const offset of [0, 1, 2, 4]) {
      expect(dev.process.stdout).toMatch(
        new RegExp(`^port ${basePort + offset} is taken: node-[123] uses \\d+ for`, 'm'),
      );
    }
    expect((await dev.statuses()).map((status) => status.clusterId)).toEqual([clusterId, clusterId, clusterId]);
    expect(await flotilla('kv', 'get', 'greeting')).toContain('hello');
    await flotilla('kv', 'put', 'greeting', 'hello again');
  });

  await step('servers that a killed flotilla dev left running are taken over by the next one', async () => {
    const before = await dev.statuses();
    await dev.process.end('SIGKILL');
    await startDev();
    for (const { name, pid } of before) {
      expect(dev.process.stdout).toContain(`${name} is already running (pid ${pid}); taking it over`);
    }
    expect((await dev.statuses()).map((status) => status.pid)).toEqual(before.map((status) => status.pid));
    expect(await flotilla('kv', 'get', 'greeting')).toContain('hello again');
    expect(await dev.stop()).toMatchObject({ code: 0 });
    expect(before.filter(({ pid }) => isAlive(pid))).toEqual([]);
  });

  await step(
    'a wiped server joins as a new node and replaces its old one; a second flotilla dev is refused',
    async () => {
      const [lost] = dev.file.nodes;
      await rm(join(lost?.folder ?? '', 'data'), { recursive: true });
      await startDev();
      expect(dev.process.stdout).toMatch(
        /^node-1 had lost its data and is a new node, (\d+): it takes the place of node \d+$/m,
      );
      expect(await flotilla('kv', 'get', 'greeting')).toContain('hello again');
      expect((await dev.statuses()).map((status) => status.clusterId)).toEqual([clusterId, clusterId, clusterId]);
      const second = await run(['dev'], { cwd: dev.cwd });
      expect([second.code, second.stderr]).toEqual([7, expect.stringContaining(`process ${dev.process.pid}`)]);
      expect(await dev.stop()).toMatchObject({ code: 0 });
    },
  );
});

test('the error for a damaged cluster file names the file and the remedy', async () => {
  const port = await freePort();
  await using other = await temporaryFolder();
  await mkdir(join(other.path, '.flotilla'));
  await writeFile(join(other.path, '.flotilla', 'local-cluster.json'), '{"version":1,"nodes":[{"name":"no');
  const ran = await run(['dev', '--base-port', String(port)], { cwd: other.path });
  expect(ran.code).toBe(2);
  expect(ran.stderr).toMatch(/local-cluster\.json is damaged; .* remove it/);
});
