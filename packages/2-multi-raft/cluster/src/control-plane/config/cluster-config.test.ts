import { describe, expect, test } from 'vitest';
import { checkClusterConfig, type ClusterNodeConfig, DEFAULT_CLUSTER_CONFIG } from './cluster-config.js';

const canonical = (address: string): string => {
  if (!address.includes('://')) throw new Error('no scheme');
  return address.toLowerCase();
};
const check = (config: Partial<ClusterNodeConfig>) => checkClusterConfig({ listen: ['mem://a'], ...config }, canonical);

function refusal(config: Partial<ClusterNodeConfig>): unknown {
  try {
    check(config);
    return 'accepted';
  } catch (error) {
    return error;
  }
}

describe('configuration', () => {
  test('omitted options get their defaults', () => {
    const checked = check({});
    expect(checked).toMatchObject(DEFAULT_CLUSTER_CONFIG);
    expect(checked).toMatchObject({
      numGroups: 8,
      replicationFactor: 3,
      electionTimeoutMs: 500,
      heartbeatMs: 50,
      tickMs: 50,
    });
    expect(checked.joinRetry).toEqual({ maxAttempts: 8, maxBackoffMs: 32_000 });
  });

  test.each([
    [{}, 50],
    [{ entries: 10_000 }, 0],
    [{ bytes: 1_000 }, 0],
    [{ bytes: 1_000, logPercent: 100 }, 100],
  ])('with the compaction %j, a snapshot waits for a log of %i percent', (compaction, logPercent) => {
    expect(check({ compaction }).compaction.logPercent).toBe(logPercent);
  });

  test('a partial nested option keeps the defaults of its other fields', () => {
    expect(check({ joinRetry: { maxBackoffMs: 2000 } }).joinRetry).toEqual({ maxAttempts: 8, maxBackoffMs: 2000 });
  });

  test('addresses are made canonical, and seeds are deduplicated', () => {
    expect(check({ seeds: ['mem://A', 'mem://a', 'mem://b'] }).seeds).toEqual(['mem://a', 'mem://b']);
  });

  test.each<[Partial<ClusterNodeConfig>, string]>([
    [{ heartbeatMs: 200 }, 'heartbeatMs'],
    [{ heartbeatMs: 500 }, 'heartbeatMs'],
    [{ heartbeatMs: 75 }, 'heartbeatMs'],
    [{ electionTimeoutMs: 525 }, 'electionTimeoutMs'],
    [{ nodeId: 0 }, 'nodeId'],
    [{ nodeId: 1.5 }, 'nodeId'],
    [{ numGroups: 0 }, 'numGroups'],
    [{ replicationFactor: 0 }, 'replicationFactor'],
    [{ seeds: ['nonsense'] }, 'seeds'],
    [{ listen: ['nonsense'] }, 'listen'],
    [{ nodeName: '' }, 'nodeName'],
    [{ label: ['zone=a', 'rack=1', 'zone=b'] }, 'label'],
    [{ voter: false, forceBootstrap: true }, 'forceBootstrap'],
    [{ existingCluster: true, forceBootstrap: true }, 'existingCluster'],
    [{ learnerGroups: [1] }, 'learnerGroups'],
    [{ leaseReads: true, checkQuorum: false }, 'leaseReads'],
    [{ joinRetry: { maxAttempts: 0 } }, 'joinRetry.maxAttempts'],
    [{ limits: { proposalBytesMax: 0 } }, 'limits.proposalBytesMax'],
  ])('%j is refused, naming %s', (config, key) => {
    expect(refusal(config)).toMatchObject({ code: 'InvalidConfig', details: { key } });
  });

  test.each([
    [{ heartbeat: 50 }, 'heartbeat'],
    [{ compaction: { entriesMax: 100 } }, 'compaction.entriesMax'],
    [{ joinRetry: { attempts: 3 } }, 'joinRetry.attempts'],
    [{ limits: { proposalBytes: 1 } }, 'limits.proposalBytes'],
    [{ leaderPreference: ['zone'] }, 'leaderPreference'],
    [{ compaction: 100 }, 'compaction'],
  ])('an unknown option is refused by name, at every depth: %j', (config, key) => {
    expect(refusal(config as Partial<ClusterNodeConfig>)).toMatchObject({ code: 'InvalidConfig', details: { key } });
  });
});
