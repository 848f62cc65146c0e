import { groupsOf, type NodeAnswer, type NodeReport } from '@flotilla/client/internal';
import { incompatibleVersion } from '@flotilla/errors/internal';
import { describe, expect, test } from 'vitest';
import { answersOf, everywhere, inGroup1, type Scene, THREE } from '../../test/health-scene.js';
import { healthCheck, healthMetric } from '../http/host-status.js';
import { ADVICE } from './advice.js';
import { clusterHealth, ownHealth } from './cluster-health.js';
import { reportsOf } from './known-nodes.js';
import { CONNECTING_MS } from './unheard-peers.js';

function verdict(scene: Scene): readonly string[] {
  const { state, problems } = clusterHealth(answersOf(scene));
  return [state, ...problems.map(({ kind }) => kind)];
}

const messages = (scene: Scene) => clusterHealth(answersOf(scene)).problems.map(({ message }) => message);
const firstAdvice = (scene: Scene) => clusterHealth(answersOf(scene)).problems[0]?.advice;
const leaders = (answers: readonly NodeAnswer[]) => groupsOf(answers).map(({ leader }) => leader);

test('a cluster without problems is healthy, and one where no node answers is not', () => {
  expect(verdict({})).toEqual(['healthy']);
  expect(verdict({ down: THREE })[0]).toBe('unavailable');
});

describe('a voter that is behind degrades the cluster', () => {
  const at = (index: number, more = {}) =>
    inGroup1({ commitIndex: index, appliedIndex: index, lastIndex: index, ...more });

  test('if it has not caught up since its start', () => {
    const changes = { 1: at(90), 2: at(90), 3: at(50, { catchingUp: true }) };
    expect(verdict({ changes })).toEqual(['degraded', 'replica_behind']);
    expect(messages({ changes })[0]).toMatch(/^n3 has not caught up in group 1 \(missing: 40 entries\)/);
  });

  test('if its leader says so, unless it is down anyway', () => {
    const trailing = [{ node: 3, entries: 40, bytes: null }];
    const changes = { 1: at(90, { trailing }), 2: at(90), 3: at(50) };
    expect(messages({ changes })).toEqual([expect.stringContaining('(missing: 40 entries, 1 snapshot)')]);
    expect(verdict({ changes, down: [3] })).not.toContain('replica_behind');
  });
});

describe('a group has no leader', () => {
  test('if all its replicas are down', () => {
    const scene = { groups: [THREE, [1], [3]], down: [3] };
    expect(leaders(answersOf(scene))).toEqual([1, 1, undefined]);
    expect(verdict(scene)).toEqual(['unavailable', 'no_quorum', 'voters_missing', 'node_unreachable']);
    expect(messages(scene)[0]).toMatch(/^no majority in group 2: .* are back: n3$/);
    expect(firstAdvice(scene)).toContain('flotilla repair');
  });

  test('if it has no majority, whatever its last leader says', () => {
    expect(leaders(answersOf({ down: [2, 3] }))).toEqual([undefined, undefined]);
    expect(firstAdvice({ down: [2, 3] })).toContain('flotilla recover');
  });

  test('if the leader that its followers remember is down, or has stepped down', () => {
    expect(verdict({ down: [1] }).slice(0, 2)).toEqual(['unavailable', 'no_leader']);
    expect(leaders(answersOf({ changes: { 1: inGroup1({ role: 'follower', leader: 0 }) } }))).toEqual([1, undefined]);
  });

  test('if most of its replicas have stopped, or cannot write', () => {
    const changes = { 2: inGroup1({ stopped: 'it threw' }), 3: () => ({ storageProblem: 'no space left' }) };
    expect(leaders(answersOf({ changes }))).toEqual([1, undefined]);
  });
});

test('nodes with the same name are told apart', () => {
  const changes = { 1: () => ({ name: 'n3' }) };
  expect(messages({ down: [3], changes })).toContain('n3 (node 3): nobody answers');
});

test('a node that only this client cannot reach still counts as a voter', () => {
  const answers = [...answersOf().slice(2), ...answersOf({ down: [1, 2] }).slice(0, 2)];
  expect(leaders(answers)).toEqual([1, 1]);
  expect(clusterHealth(answers).state).toBe('degraded');
});

test.each<[string, Scene, readonly string[]]>([
  ['a member is down', { down: [3] }, ['degraded', 'voters_missing', 'node_unreachable']],
  [
    'a replica has stopped',
    { changes: { 2: inGroup1({ stopped: 'it threw' }) } },
    ['degraded', 'voters_missing', 'replica_stopped'],
  ],
  ['a disk is full', { changes: { 2: () => ({ storageProblem: 'full' }) } }, ['degraded', 'voters_missing', 'storage']],
  [
    'a certificate has expired',
    { changes: { 2: () => ({ certificate: { expiresInSeconds: -1 } }) } },
    ['degraded', 'certificate_expired'],
  ],
  [
    'a server is slow, and another is cordoned',
    {
      changes: everywhere({
        cordons: [
          { node: 2, reason: 'slow-disk' },
          { node: 3, reason: 'operator' },
        ],
      }),
    },
    ['healthy', 'node_slow', 'node_cordoned'],
  ],
  [
    'a server is down whose replicas were replaced',
    { changes: everywhere({ peers: [{ id: 4, name: 'n4', state: 'active', addresses: ['a'], alive: false }] }) },
    ['healthy', 'node_replaced'],
  ],
  ['a node is not ready', { changes: { 2: () => ({ lifecycle: 'joining' }) } }, ['degraded', 'node_not_ready']],
  [
    'replicas are too few',
    { changes: { 1: () => ({ replicationFactor: 5, metadataIndex: 2 }) } },
    ['degraded', 'too_few_replicas'],
  ],
  [
    'a server is alone',
    { groups: [[1], [1]], changes: { 1: () => ({ replicationFactor: 3 }) } },
    ['healthy', 'single_server'],
  ],
  ['a server has another cluster', { changes: { 3: () => ({ clusterId: 'c2' }) } }, ['unavailable', 'two_clusters']],
  [
    'a quota is used up',
    { changes: { 2: () => ({ memory: { state: 'exceeded', quotas: [{ quota: 'data', used: 2, limit: 1 }] } }) } },
    ['unavailable', 'quota_exceeded'],
  ],
  [
    'two members do not hear each other',
    { changes: { 2: ({ peers }) => ({ peers: peers.map((peer) => ({ ...peer, alive: peer.id !== 3 })) }) } },
    ['degraded', 'node_unreachable'],
  ],
])('%s', (_, scene, expected) => {
  expect(verdict(scene)).toEqual(expected);
});

test('a server derives the health of the cluster from its own view, and stays ready', () => {
  const [first] = answersOf({ groups: [THREE, [1], [3]], down: [3] });
  if (first?.reachable !== true) throw new Error('node 1 answers');
  const health = ownHealth(first.report);
  expect(healthCheck(health)).toMatchObject({ ok: true, warning: true, detail: expect.stringContaining('group 2') });
  const kinds = healthMetric(health).samples.flatMap(({ labels, value }) => (value > 0 ? labels['kind'] : []));
  expect(kinds).toEqual(['no_quorum', 'node_unreachable', 'voters_missing']);
});

describe('a server that hears none of its peers', () => {
  const silent = (uptimeMs: number, error: string | null) => (report: NodeReport) => ({
    uptimeMs,
    replaceDeadAfterMs: 600_000,
    peers: report.peers.map((peer) => ({ ...peer, alive: false, error })),
  });
  const healthAt = (uptimeMs: number, error: string | null = null) =>
    ownHealth(reportsOf(answersOf({ changes: { 1: silent(uptimeMs, error) } }))[0]!);

  test('gives no verdict on them right after its start', () => {
    expect(healthAt(500)).toMatchObject({ state: 'degraded', problems: [{ kind: 'connecting' }], healing: [] });
  });

  test('is not taken for a broken link by a command that reaches all', () => {
    expect(verdict({ changes: { 1: silent(500, null) } })).toEqual(['degraded', 'connecting']);
  });

  test.each([
    ['its start is over', healthAt(CONNECTING_MS)],
    ['its connections have failed', healthAt(500, 'Unreachable')],
  ])('is unavailable once %s, and advises neither a recovery nor a repair', (_, health) => {
    expect([health.state, health.problems[0]?.kind]).toEqual(['unavailable', 'no_quorum']);
    expect(JSON.stringify([health, healthCheck(health)])).not.toMatch(/recover|repair/);
  });
});

test('a server that has just started does not take a leader that it has not heard yet for an election', () => {
  const kindsAt = (uptimeMs: number) => {
    const change = (report: NodeReport) => ({ uptimeMs, ...inGroup1({ leader: 0, catchingUp: true })(report) });
    return ownHealth(reportsOf(answersOf({ changes: { 2: change } }))[1]!).problems.map(({ kind }) => kind);
  };
  expect([kindsAt(500), kindsAt(CONNECTING_MS)]).toEqual([['connecting'], ['no_leader']]);
});

test('a server that has just started does not judge the members that a group had earlier in its log', () => {
  const change = (report: NodeReport) => ({ uptimeMs: 500, ...inGroup1({ voters: [3], catchingUp: true })(report) });
  const [, report] = reportsOf(answersOf({ down: [3], changes: { 2: change } }));
  const about = ownHealth(report!).problems.filter(({ groups }) => groups.includes(1));
  expect(about.map(({ kind }) => kind)).toEqual(['connecting']);
});

test('a server that still opens its groups says only that it is not ready', () => {
  const [report] = reportsOf(answersOf({ changes: { 1: () => ({ lifecycle: 'restarting', groups: [] }) } }));
  expect(ownHealth(report!).problems.map(({ kind }) => kind)).toEqual(['node_not_ready']);
});

test('a server says what heals by itself', () => {
  const [report] = reportsOf(answersOf({ down: [3], changes: everywhere({ replaceDeadAfterMs: 600_000 }) }));
  expect(ownHealth(report!).healing).toEqual([expect.stringContaining('n3')]);
});

test('no kind of problem advises a recovery by itself', () => {
  expect(Object.values(ADVICE).join()).not.toMatch(/flotilla (recover|repair)/);
});

test('servers of earlier releases are named', () => {
  const changes = {
    1: () => ({ levelHeldBackBy: [2, 3] }),
    2: () => ({ version: '0.2.0' }),
    3: () => ({ version: '0.1.0' }),
  };
  expect(messages({ changes })).toEqual([
    'release 0.2.0, earlier than 0.3.0, still runs on n2',
    'release 0.1.0, earlier than 0.3.0, still runs on n3',
  ]);
  expect(messages({ changes: { 1: changes[1] } })).toEqual([expect.stringContaining('level 3, held back by n2, n3')]);
});

describe('labels', () => {
  const labelled = (...labels: readonly string[]) =>
    messages({
      changes: Object.fromEntries(
        labels.map((own, at) => [at + 1, () => ({ labels: own === '' ? [] : own.split(' ') })]),
      ),
    });

  test.each([
    ['zone=a', 'zone=b', 'zone=c'],
    ['zone=eu-west-1a', 'zone=eu-west-1b', 'zone=eu-west-2a'],
    ['zone=us-east rack=12', 'zone=us-west rack=21', 'zone=eu-west rack=1'],
    ['', '', ''],
  ])('the labels %j %j %j cause no warning', (...labels) => {
    expect(labelled(...labels)).toEqual([]);
  });

  test.each([
    [['zone=1', 'zone=1', 'zone=1'], []],
    [['zone=1', 'zone=1', 'zone=2'], ['the leader preference on n3 is not zone=1']],
    [['zone=4', 'zone=4', 'zone=4'], ['the leader preference names zone=4, and no voter has that label']],
  ])('the leader preferences %j cause the warnings %j', (preferences, warnings) => {
    const changes = preferences.map((label, at) => [
      at + 1,
      () => ({ labels: [`zone=${at + 1}`], leaderPreference: [label] }),
    ]);
    expect(messages({ changes: Object.fromEntries(changes) })).toEqual(warnings);
  });

  test('a zone with a majority is named with the groups that depend on it', () => {
    expect(labelled('zone=a', 'zone=a', 'zone=b')).toEqual(['the loss of zone=a (n1, n2) would stop groups 0 1']);
  });

  test.each([
    ['zone=b', 'zone=B', 'zone=B on n3 differs from zone=b'],
    ['zone=eu-west', 'zone=euwest', 'zone=euwest on n3 differs from zone=eu-west'],
    ['zone=london', 'zone=londn', 'zone=londn on n3 differs from zone=london'],
    ['zone=b', 'zoen=c', 'the label zoen on n3 differs from zone'],
    ['zone=b', '', 'the label zone is missing on n3'],
  ])('the label %j next to %j causes a warning', (second, third, message) => {
    expect(labelled('zone=a', second, third)).toContainEqual(expect.stringContaining(message));
  });
});

describe('the health names', () => {
  const stuck = { group: 1, node: 3, forMs: 70_000, error: 'the disk is full', retryInMs: null };
  const disk = (freeBytes: number, diskBytes: number) => ({ disk: { freeBytes, sizeBytes: 100 }, diskBytes });

  test.each<[object, string[]]>([
    [{ stuckReplicas: [stuck, { ...stuck, group: 0 }] }, ['degraded', 'replica_stuck']],
    [{ stuckReplicas: [{ ...stuck, retryInMs: 5_000 }] }, ['healthy', 'move_failed']],
    [{ probations: [{ node: 3, reason: 'outages', endsInMs: 5_000 }] }, ['healthy', 'node_on_probation']],
    [{ stalledMoves: [1, 0].map((group) => ({ group, forMs: 60_000, reason: 'x' })) }, ['healthy', 'move_stalled']],
    [{ membersWithoutSpace: [{ node: 3, groups: [1], reason: 'x' }] }, ['healthy', 'no_space_for_replicas']],
    [{ movesPaused: true }, ['healthy', 'moves_paused']],
    [{ blockedRemovals: [{ node: 3, reason: 'no space' }] }, ['healthy', 'removal_blocked']],
    [disk(9, 1), ['healthy', 'disk_low']],
    [disk(15, 85), ['healthy', 'disk_low']],
    [disk(15, 1), ['healthy']],
  ])('%j as %j', (fields, expected) => {
    expect(verdict({ changes: { 1: () => ({ probations: [], ...fields }) } })).toEqual(expected);
  });

  test('the node and the group for which a snapshot has found no space, or soon would not', () => {
    const tenants = { damaged: [], failed: [], slow: [], tightGroup: { group: 1, neededBytes: 9, freeBytes: 10 } };
    for (const change of [inGroup1({ spaceShortage: 'no space' }), () => ({ machines: { tenants } })])
      expect(clusterHealth(answersOf({ changes: { 3: change } })).problems).toMatchObject([
        { kind: 'disk_low', nodes: [3], groups: [1] },
      ]);
  });

  test('since when a replica is stuck, and its last error', () => {
    const changes = { 1: () => ({ probations: [], stuckReplicas: [stuck] }) };
    expect(messages({ changes })).toEqual([expect.stringMatching(/group 1 .*n3 .*70 s.*the disk is full/)]);
  });

  test('no recovery as the cure for servers that run, and whose release is refused', () => {
    const error = incompatibleVersion('level 11', 'level 10', 'too old');
    const answers = answersOf({ down: [2, 3] }).map((answer) => (answer.reachable ? answer : { ...answer, error }));
    const { problems } = clusterHealth(answers);
    expect(problems[0]).toMatchObject({ kind: 'no_quorum', advice: expect.not.stringContaining('recover') });
  });

  test('no repair as the cure for a group that has stopped at a command', () => {
    const stopped = inGroup1({ stopped: 'a bug' });
    const { problems } = clusterHealth(answersOf({ changes: { 1: stopped, 2: stopped, 3: stopped } }));
    expect(problems[0]).toMatchObject({ kind: 'no_quorum', advice: expect.not.stringContaining('repair') });
  });
});
