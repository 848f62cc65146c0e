import { mkdir, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  answersOk,
  commandLine,
  freePorts,
  serverPermissions,
  statusesAt,
  type Subprocess,
  temporaryFolder,
  type TemporaryFolder,
  until,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, pipelined } from './harness/client.js';
import { run, start } from './harness/program.js';
import { step } from './harness/step.js';

/** A permission request, granted or not, as `DENO_AUDIT_PERMISSIONS` records it. */
interface Asked {
  readonly permission: string;
  readonly value: string | null;
}

const GROUPS = 2;
const KEYS = 400;

describe('a server on Deno needs the published permissions, and no more', () => {
  let folder: TemporaryFolder;
  let members: Member[];

  /** One of three servers, started with permissions of its own. */
  interface Member {
    readonly name: string;
    readonly data: string;
    readonly listen: string;
    readonly http: string;
    readonly audit: string;
    readonly net: readonly string[];
    readonly permissions: readonly string[];
    readonly flags: readonly string[];
  }
  const running = new Map<Member, Subprocess>();

  beforeAll(async () => {
    folder = await temporaryFolder();
    const ports = await freePorts(6);
    const seeds = ports.slice(0, 3).map((port) => `ws://127.0.0.1:${port}`);
    members = await Promise.all(
      seeds.map(async (listen, place) => {
        const name = `node-${place + 1}`;
        const data = join(folder.path, name);
        // The operator creates the data folder. Otherwise the server would need to read its parent.
        await mkdir(data);
        const http = `http://127.0.0.1:${ports[3 + place]}`;
        const net = [...seeds, http].map((address) => new URL(address).host);
        return {
          name,
          data,
          listen,
          http,
          audit: join(folder.path, `${name}.jsonl`),
          net,
          permissions: serverPermissions({ net, read: [data], write: [data] }),
          flags: [
            `--node-name=${name}`,
            `--data-folder=${data}`,
            `--listen=${listen}`,
            `--http=${http}`,
            `--seeds=${seeds.join(',')}`,
            `--num-groups=${GROUPS}`,
            '--compaction-entries=50',
          ],
        };
      }),
    );
  });
  afterAll(async () => {
    await Promise.all([...running.values()].map(async (one) => await one.end('SIGKILL')));
    await folder?.[Symbol.asyncDispose]();
  });

  const member = (place: number): Member => {
    const found = members[place];
    if (found === undefined) throw new Error(`no member ${place}`);
    return found;
  };
  const serve = (one: Member, ...flags: string[]): Subprocess => {
    const started = start(['serve', ...one.flags, ...flags], {
      on: commandLine('deno', one.permissions),
      env: { DENO_AUDIT_PERMISSIONS: one.audit },
    });
    running.set(one, started);
    return started;
  };
  const allHaveVoters = async (count: number): Promise<boolean> => {
    const [status] = await statusesAt([member(0).http]);
    return status?.groups.length === GROUPS + 1 && status.groups.every(({ voters }) => voters.length === count);
  };
  const haveVoters = async (count: number): Promise<void> => {
    await until(`all groups have ${count} voters`, async () => await allHaveVoters(count), {
      isHopeless: () => [...running.values()].some((one) => !one.isRunning),
      explain: () => [...running.values()].map((one) => one.stderr).join('\n'),
    });
  };

  test('a cluster works with these permissions, and requests no others', async () => {
    await step('servers bootstrap, join, write, compact, send a snapshot, stop and restart', async () => {
      // The third server starts late, so that it needs a snapshot.
      serve(member(0), '--force-bootstrap');
      serve(member(1));
      // The second server is a learner until there is a third.
      await haveVoters(1);
      {
        await using connected = await connect([member(0).listen]);
        await pipelined(KEYS, 64, async (place) => {
          await connected.client.put(`key/${place}`, String(place));
        });
      }
      const snapshots = await until('snapshots are on the disk', async () => {
        const names = await readdir(member(0).data, { recursive: true });
        return names.some((name) => name.endsWith('.snapshot')) && names;
      });
      expect(snapshots.length).toBeGreaterThan(0);
      serve(member(2));
      await haveVoters(3);
      await until('the third got its keys as a snapshot', () =>
        [...running.values()].some((one) => one.stderr.includes('snapshot.sent')),
      );
      const ended = await running.get(member(0))?.end('SIGTERM');
      expect(ended).toMatchObject({ code: 0 });
      serve(member(0));
      await until('it serves again', async () => await answersOk(`${member(0).http}/readyz`));
      await using connected = await connect(members.map((one) => one.listen));
      expect(await connected.client.range({ prefix: 'key/' }, { countOnly: true })).toMatchObject({ count: KEYS });
      expect(await (await fetch(`${member(0).http}/metrics`)).text()).toContain('quota="memory"');
      // The other requests that a running server answers.
      for (const path of ['/livez', '/readyz?verbose', '/metrics', '/status']) {
        const response = await fetch(`${member(0).http}${path}`);
        expect(response.status, await response.text()).toBe(200);
      }
    });

    await step('no server requested a permission that it lacked', async () => {
      for (const one of members) await running.get(one)?.end('SIGTERM');
      for (const { audit, data, net } of members) {
        const asked = (await readFile(audit, 'utf8'))
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line) as Asked);
        const within: Readonly<Record<string, (value: string) => boolean>> = {
          net: (value) => net.includes(value),
          read: (value) => value === data || value.startsWith(`${data}/`),
          write: (value) => value === data || value.startsWith(`${data}/`),
          sys: (value) => value === 'statfs' || value === 'systemMemoryInfo',
          // The listing shows only the allowed variables.
          env: (value) => value === 'null' || value.startsWith('FLOTILLA_'),
        };
        const beyond = asked.filter(({ permission, value }) => within[permission]?.(String(value)) !== true);
        expect(beyond).toEqual([]);
        for (const permission of Object.keys(within)) {
          expect(
            asked.some((question) => question.permission === permission),
            `${permission} is needed`,
          ).toBe(true);
        }
      }
      for (const { stderr } of running.values()) expect(stderr).not.toMatch(/NotCapable|Requires \w+ access/);
    });
  });

  test.each(['net', 'read', 'write', 'sys'])(
    'without --allow-%s, a server names the missing permission at once and writes nothing',
    async (name) => {
      await using other = await temporaryFolder();
      const data = join(other.path, 'data');
      await mkdir(data);
      const [listen, http] = await freePorts(2);
      const net = [`127.0.0.1:${listen}`, `127.0.0.1:${http}`];
      const permissions = serverPermissions({ net, read: [data], write: [data] });
      const less = permissions.filter((flag) => !flag.startsWith(`--allow-${name}`));
      expect(less).toHaveLength(permissions.length - 1);
      const flags = [
        `--data-folder=${data}`,
        `--listen=ws://${net[0]}`,
        `--seeds=ws://${net[0]}`,
        '--founders=1',
        `--http=http://${net[1]}`,
      ];
      const ran = await run(['serve', ...flags], { on: commandLine('deno', less) });
      expect(ran).toMatchObject({ code: 2, stdout: '' });
      // A server can run without knowing the size of the memory.
      const needed = permissions.find((flag) => !less.includes(flag))?.replace(',systemMemoryInfo', '');
      expect(ran.stderr.trimEnd().split('\n')).toEqual([
        `flotilla: InvalidConfig: Deno was started without permissions that this needs; add ${needed} to "deno run"`,
      ]);
      expect(await readdir(data)).toEqual([]);
    },
  );

  test('without a flag for environment variables, a server names the missing permission at once', async () => {
    for (const permissions of [['--allow-net'], ['--allow-net', '--allow-env=HOME']]) {
      const ran = await run(['serve'], { on: commandLine('deno', permissions) });
      expect(ran).toMatchObject({ code: 2, stdout: '' });
      expect(ran.stderr).toContain('--allow-env=FLOTILLA_*');
      expect(ran.stderr, 'no stack').not.toMatch(/^\s+at /m);
    }
  });

  test('creating the data folder needs permission to read its parent', async () => {
    await using other = await temporaryFolder();
    const data = join(other.path, 'data');
    const net = ['127.0.0.1:7101', '127.0.0.1:7201'];
    const permissions = serverPermissions({ net, read: [data], write: [data] });
    const ran = await run(['serve', `--data-folder=${data}`], { on: commandLine('deno', permissions) });
    expect(ran).toMatchObject({ code: 2, stderr: expect.stringContaining(`--allow-read=${other.path} `) });
    expect(await readdir(other.path)).toEqual([]);
  });
});
