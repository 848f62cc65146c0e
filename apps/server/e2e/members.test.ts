import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Fleet, leaderOf, type TemporaryFolder, temporaryFolder, until, whyUnsettled } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { MemberReport } from '@flotilla/client';
import { connect, pipelined, type TestClient } from './harness/client.js';
import { CountingLoad, loadEachTest } from './harness/counters.js';
import { run } from './harness/program.js';
import { step } from './harness/step.js';

const GROUPS = 8;
const KEYS = 2_000;

/** Runs a command against any server. */
async function flotilla(servers: Fleet, ...args: string[]): Promise<string> {
  const endpoints = servers.up.map((server) => server.listen).join(',');
  const ran = await run([...args, '--endpoints', endpoints], { deadlineMs: 120_000 });
  expect(ran, `${args.join(' ')}: ${ran.stderr}`).toMatchObject({ code: 0 });
  return ran.stdout;
}

async function listed(servers: Fleet): Promise<MemberReport[]> {
  return JSON.parse(await flotilla(servers, 'members', 'list', '--json')) as MemberReport[];
}

async function fill({ client }: TestClient): Promise<void> {
  await pipelined(KEYS, 256, async (place) => {
    await client.put(`before/${place}`, String(place));
  });
}

async function expectFilled(servers: Fleet): Promise<void> {
  await using fresh = await connect(servers.up.map((server) => server.listen));
  expect(await fresh.client.range({ prefix: 'before/' }, { countOnly: true })).toMatchObject({ count: KEYS });
}

test('a server whose disk was wiped is replaced under load, and no write is lost or applied twice', async () => {
  await using folder = await temporaryFolder();
  await using servers = await Fleet.start(folder.path, { groups: GROUPS });
  await using connected = await connect(servers.endpoints);
  await fill(connected);
  await using load = new CountingLoad(connected.client, 'members', 16);
  // A server that leads a group, so that its loss causes an election.
  const wiped = await servers.leaderOf(1);
  const { id: wipedId } = await wiped.status();

  await step('a server whose disk was wiped is refused under its old identity, and says what to do', async () => {
    await wiped.kill();
    await rm(wiped.data, { recursive: true });
    const { code, stderr } = await wiped.start({ nodeId: wipedId }).ended;
    const said = stderr.trimEnd().split('\n').at(-1);
    expect(said).toMatch(new RegExp(`^flotilla: UnknownIncarnation: .*node ${wipedId} .*disk.*must not vote`));
    expect(said).toContain('members replace');
    expect(stderr, 'no stack').not.toMatch(/^\s+at /m);
    expect(code).toBe(6);
    await load.goesOn();
  });

  await step(
    'without an identity it joins as a new node instead of bootstrapping, and members replace swaps it in',
    async () => {
      wiped.start({ nodeId: undefined });
      await wiped.ready();
      const { id, clusterId } = await wiped.status();
      expect(id).toBeGreaterThan(3);
      expect(clusterId).toBe(connected.client.clusterId);
      await flotilla(servers, 'members', 'replace', String(wipedId), String(id));
      const statuses = await servers.settled();
      for (let group = 0; group <= GROUPS; group++) {
        const voters = leaderOf(statuses, group)?.view.voters;
        expect(voters, `group ${group}`).toHaveLength(3);
        expect(voters, `group ${group}`).not.toContain(wipedId);
        expect(voters, `group ${group}`).toContain(id);
      }
      const gone = (await listed(servers)).find((member) => member.id === wipedId);
      expect(gone === undefined || (gone.state === 'decommissioned' && gone.voterOf.length === 0)).toBe(true);
      const { nodes } = JSON.parse(await flotilla(servers, 'status', '--json')) as { nodes: readonly { id: number }[] };
      expect(nodes.map((node) => node.id)).not.toContain(wipedId);
      await load.goesOn();
    },
  );

  await using fresh = await connect(servers.endpoints);
  await load.verify(fresh.client);
  await expectFilled(servers);
  await servers.caughtUp();
});

describe('membership changes under load, without a rebalancer', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let connected: TestClient;

  beforeAll(async () => {
    folder = await temporaryFolder();
    // Replicas then move only on request, which is what these tests check.
    const settings = { rebalanceIntervalMs: 0 };
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: GROUPS, settings });
    connected = await connect(servers.endpoints);
    await fill(connected);
  });
  afterAll(async () => {
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });
  loadEachTest(16, () => ({ client: connected.client, servers }));

  test('two more servers join under load: data groups keep three voters, group 0 gets five', async () => {
    const counts = new Set<number>();
    const added = JSON.parse(await flotilla(servers, 'members', 'add', '--json')) as {
      nodeId: number;
      seeds: string[];
    };
    const reserved = await servers.add('node-5');
    reserved.start({ nodeId: added.nodeId, seeds: added.seeds });
    const unreserved = await servers.add('node-6');
    unreserved.start({ seeds: servers.up.map((one) => one.listen) });
    await until('group 0 has five voters', async () => {
      const statuses = await servers.statuses();
      for (let group = 1; group <= GROUPS; group++) {
        const leader = leaderOf(statuses, group);
        if (leader !== undefined) counts.add(leader.view.voters.length);
      }
      return (
        statuses.length === 5 &&
        leaderOf(statuses, 0)?.view.voters.length === 5 &&
        whyUnsettled(statuses, GROUPS, 3) === undefined
      );
    });
    expect((await reserved.status()).id).toBe(added.nodeId);
    expect([...counts]).toEqual([3]);
    expect((await listed(servers)).filter((member) => member.state === 'active')).toHaveLength(5);
    await expectFilled(servers);
  });

  test('leadership is transferred on request', async () => {
    const before = await until('group 1 has a leader', async () => leaderOf(await servers.statuses(), 1));
    const to = before.view.voters.find((id) => id !== before.status.id) ?? 0;
    const target = servers.serverOf(
      await until('the target answers', async () => (await servers.statuses()).find(({ id }) => id === to)),
    );
    const logged = target.process.stderr.length;
    await flotilla(servers, 'transfer', '1', String(to));
    // The balancer may take the group away again after a second, so a status could miss the transfer.
    await until('the target has become the leader', () =>
      target.process.stderr.includes(`leader.changed group=1 leader=${to} `, logged),
    );
  });

  test.each([
    ['transfer', '99', '1'],
    ['transfer', '1', '99'],
    ['members', 'remove', 'nobody'],
  ])('a command fails at once for an unknown node or group: %s %s %s', async (...args) => {
    const ran = await run([...args, `--endpoints=${servers.up.map((one) => one.listen).join(',')}`]);
    expect(ran).toMatchObject({ code: 3, stdout: '' });
    expect(ran.stderr).toMatch(
      /^(flotilla: still trying: .*\n)*flotilla: there is no (group 99|node "99"|node "nobody"); there are .*\n$/,
    );
  });
});
