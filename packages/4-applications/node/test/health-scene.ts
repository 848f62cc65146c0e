import type { NodeAnswer, NodeReport } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';

export interface Scene {
  /** The voters of each group from 0. The first is its leader, as all nodes remember. */
  readonly groups?: readonly (readonly number[])[];
  readonly down?: readonly number[];
  readonly changes?: Readonly<Record<number, (report: NodeReport) => Partial<NodeReport>>>;
}

export const THREE = [1, 2, 3];
export const everywhere = (change: object): NonNullable<Scene['changes']> =>
  Object.fromEntries(THREE.map((id) => [id, () => change]));

/** What `statuses` would return. */
export function answersOf({ groups = [THREE, THREE], down = [], changes = {} }: Scene = {}): NodeAnswer[] {
  const ids = [...new Set(groups.flat())].sort((a, b) => a - b);
  const placed = groups.map((voters, group) => ({ group, voters, leader: voters[0], learners: [], vshardCount: 512 }));
  return ids.map((id): NodeAnswer => {
    const endpoint = `ws://n${id}`;
    const error = new FlotillaError('Unreachable', { message: 'nobody answers', details: { address: endpoint } });
    if (down.includes(id)) return { reachable: false, endpoint, id, error };
    const report = {
      id,
      name: `n${id}`,
      clusterId: 'c1',
      addresses: [endpoint],
      lifecycle: 'ready',
      lifecycleDetail: '',
      metadataIndex: 1,
      replicationFactor: groups[1]?.length,
      version: '0.3.0',
      clusterLevel: 3,
      labels: [],
      groups: placed
        .filter(({ voters }) => voters.includes(id))
        .map((group) => ({
          ...group,
          role: group.leader === id ? 'leader' : 'follower',
          term: 1,
          commitIndex: 1,
          appliedIndex: 1,
          lastIndex: 1,
          stopped: null,
        })),
      otherGroups: placed.filter(({ voters }) => !voters.includes(id)),
      peers: ids
        .filter((peer) => peer !== id)
        .map((peer) => ({
          id: peer,
          name: `n${peer}`,
          state: 'active',
          addresses: ['a'],
          alive: !down.includes(peer),
        })),
    } as unknown as NodeReport;
    return { reachable: true, endpoint, report: { ...report, ...changes[id]?.(report) } };
  });
}

export const inGroup1 = (change: object) => (report: NodeReport) => ({
  groups: report.groups.map((group) => (group.group === 1 ? { ...group, ...change } : group)),
});
