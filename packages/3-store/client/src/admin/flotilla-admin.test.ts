import { FlotillaError } from '@flotilla/errors';
import type { LaneRequest } from '@flotilla/protocol/internal';
import { describe, expect, test } from 'vitest';
import { FlotillaAdmin } from '../internal.js';
import { FakeCluster, type FakeNode, notLeader } from '../../test/fake-cluster.js';

function report(node: FakeNode): Record<string, unknown> {
  const { nodes, groups } = node.cluster;
  return {
    id: node.id,
    name: `n${node.id}`,
    lifecycle: 'ready',
    addresses: [node.address],
    pid: 100 + node.id,
    groups: groups.map(({ group, leader }) => ({
      group,
      role: leader === node.id ? 'leader' : 'follower',
      leader,
      term: 3,
      commitIndex: 9,
      appliedIndex: 9,
      vshardCount: 512,
      voters: [1, 2, 3],
      learners: [],
    })),
    peers: nodes
      .filter(({ id }) => id !== node.id)
      .map(({ id, address }) => ({ id, name: `n${id}`, state: 'active', addresses: [address] })),
  };
}

async function start(): Promise<{ cluster: FakeCluster; admin: FlotillaAdmin; asked: string[] }> {
  const cluster = await FakeCluster.start();
  const asked: string[] = [];
  for (const node of cluster.nodes) {
    node.lane = (request) => {
      if (request.kind !== 'admin') return undefined;
      asked.push(`${node.id} ${request.request.op}`);
      return request.request.op === 'nodeStatus' ? report(node) : undefined;
    };
  }
  const admin = FlotillaAdmin.open({ endpoints: ['mem://n1:1'], ...cluster.clientParts() });
  return { cluster, admin, asked };
}

const SWEEP = { at: 1, outcome: 'nothing', remark: 'placement is even', moves: [], times: 3 };

/** Makes one node answer as the leader of group 0, and the others redirect to it. */
function ledBy(cluster: FakeCluster, leader: number, done: LaneRequest[]): void {
  for (const node of cluster.nodes) {
    node.lane = (request) => {
      if (node.id !== leader) throw notLeader(0, leader);
      done.push(request);
      const op = request.kind === 'admin' ? request.request.op : '';
      if (op === 'membersAdd') return { nodeId: 4, clusterId: 'ab'.repeat(16), seeds: ['mem://n1:1'] };
      if (op === 'rebalance') return SWEEP;
      return op === 'rebalanceLog' ? [SWEEP] : null;
    };
  }
}

describe('the admin client', () => {
  test('gets the status of one endpoint, including host fields, without contacting other nodes', async () => {
    const { cluster, admin, asked } = await start();
    const status = await cluster.settle(admin.nodeStatus('mem://n2:1'));
    expect([status.id, status['pid']]).toEqual([2, 102]);
    expect(asked).toEqual(['2 nodeStatus']);
    expect(cluster.node(1).connections.size).toBe(0);
  });

  test('rejects with IncompatibleVersion if the server does not know the operation', async () => {
    const { cluster, admin } = await start();
    cluster.node(1).lane = () => {
      const reason = 'unknown operation "repair"';
      throw new FlotillaError('MalformedFrame', { message: reason, details: { reason } });
    };
    await expect(cluster.settle(admin.repair())).rejects.toMatchObject({
      code: 'IncompatibleVersion',
      outcome: 'definite',
      message: expect.stringContaining('a release that is too old for repairing'),
    });
  });

  test('discovers all nodes from one endpoint, and lists unreachable ones with their error', async () => {
    const { cluster, admin } = await start();
    cluster.network.crash('n3');
    const answers = await cluster.settle(admin.statuses());
    expect(answers).toMatchObject([
      { reachable: true, report: { id: 1 } },
      { reachable: true, report: { id: 2 } },
      { reachable: false, id: 3, endpoint: 'mem://n3:1', error: { outcome: 'definite' } },
    ]);
  });

  test('lists groups that have no leader', async () => {
    const { cluster, admin } = await start();
    cluster.group(2).leader = 0;
    const groups = await cluster.settle(admin.groups());
    expect(groups.map(({ group, leader }) => [group, leader])).toEqual([
      [1, 1],
      [2, undefined],
    ]);
    expect(groups[0]?.replicas.map(({ node, role }) => [node, role])).toEqual([
      [1, 'leader'],
      [2, 'follower'],
      [3, 'follower'],
    ]);
  });

  test('fails with a definite outcome if no node answers', async () => {
    const { cluster, admin } = await start();
    cluster.network.crash('n1');
    expect(await cluster.failure(admin.groups())).toMatchObject({ outcome: 'definite' });
    expect(await cluster.failure(admin.members.list({ timeoutMs: 500 }))).toMatchObject({
      code: 'Timeout',
      outcome: 'definite',
    });
  });

  test('follows the redirect to the leader of group 0, which gets each change once', async () => {
    const { cluster, admin } = await start();
    const done: LaneRequest[] = [];
    ledBy(cluster, 3, done);
    expect((await cluster.settle(admin.members.add())).nodeId).toBe(4);
    await cluster.settle(admin.members.replace(2, 4));
    await cluster.settle(admin.members.remove(1));
    await cluster.settle(admin.members.keep(2));
    await cluster.settle(admin.members.pin(2, { add: ['ab'.repeat(32)] }));
    await cluster.settle(admin.transfer(1, 2));
    await cluster.settle(admin.rebalance({ dryRun: true }));
    expect(await cluster.settle(admin.rebalanceLog())).toMatchObject([{ outcome: 'nothing' }]);
    expect(done.map((request) => request.kind === 'admin' && request.request.op)).toEqual([
      'membersAdd',
      'membersReplace',
      'membersRemove',
      'membersKeep',
      'membersPin',
      'transfer',
      'rebalance',
      'rebalanceLog',
    ]);
  });

  test('passes a refusal on without retrying', async () => {
    const { cluster, admin } = await start();
    let requests = 0;
    const refusal = new FlotillaError('UnsafeMembershipChange', {
      message: 'too few',
      details: { node: 1, group: 1, voters: 1, required: 2 },
    });
    cluster.node(1).lane = () => {
      requests++;
      throw refusal;
    };
    expect(await cluster.failure(admin.members.remove(1))).toMatchObject({
      code: 'UnsafeMembershipChange',
      details: refusal.details,
    });
    expect(requests).toBe(1);
  });

  test('retries only idempotent operations after an unknown outcome', async () => {
    const { cluster, admin } = await start();
    const asked: string[] = [];
    cluster.node(1).lane = (request) => {
      const op = request.kind === 'admin' ? request.request.op : '';
      asked.push(op);
      if (asked.filter((each) => each === op).length === 1) cluster.node(1).break();
      return null;
    };
    await cluster.settle(admin.members.pin(2, { add: ['ab'.repeat(32)] }));
    await cluster.settle(admin.transfer(1, 2));
    expect(await cluster.failure(admin.members.add())).toMatchObject({ code: 'ConnectionClosed', outcome: 'unknown' });
    const twice = ['membersPin', 'transfer'].flatMap((op) => [op, op]);
    expect(asked).toEqual([...twice, 'membersAdd']);
  });

  test('honours an abort signal, and rejects invalid node ids', async () => {
    const { cluster, admin } = await start();
    cluster.node(1).lane = () => new Promise(() => undefined);
    const controller = new AbortController();
    const clock = cluster.world.createRuntime();
    clock.setTimer(50, () => controller.abort('enough'));
    cluster.node(1).script = () => 'ignore';
    cluster.network.clog('n1', 'c1');
    expect(await cluster.failure(admin.members.remove(1, { signal: controller.signal }))).toMatchObject({
      code: 'Aborted',
      outcome: 'unknown',
    });
    expect(await cluster.failure(admin.members.remove(-1))).toMatchObject({ code: 'InvalidArgument' });
    expect(await cluster.failure(admin.transfer(1, 1.5))).toMatchObject({ code: 'InvalidArgument' });
  });

  test('reports a malformed answer as UnexpectedResponse', async () => {
    const { cluster, admin } = await start();
    cluster.node(1).lane = () => ({ id: 'one' });
    expect(await cluster.failure(admin.nodeStatus('mem://n1:1'))).toMatchObject({ code: 'UnexpectedResponse' });
    expect(await cluster.failure(admin.members.list({ timeoutMs: 500 }))).toMatchObject({
      code: 'Timeout',
      cause: { code: 'UnexpectedResponse' },
    });
  });
});
