import { DISK_QUOTA, type NodeMemory, type PlacementInput } from '@flotilla/routing/internal';
import type { MetadataState } from '../metadata/metadata-state.js';
import { dataGroups, type NodeFacts, placementInput } from '../placement/placement-plan.js';
import type { NodeLoad } from './node-load.js';

/** The labels and the memory of the nodes that answered. */
export function factsOf(loads: readonly NodeLoad[]): NodeFacts {
  return {
    labels: new Map(loads.map(({ node, labels }) => [node, labels])),
    memory: new Map(loads.map((load) => [load.node, memoryWithDisk(load)])),
  };
}

/**
 * The disk counts as one more quota. Its limit is what the node uses and what is free, so other files on a large disk
 * do not make it seem full.
 */
function memoryWithDisk(load: NodeLoad): NodeMemory {
  const { memory = estimatedMemory(load), disk, otherDiskBytes = 0 } = load;
  if (disk === undefined) return memory;
  const used = [...disk.groupBytes.values()].reduce((sum, bytes) => sum + bytes, otherDiskBytes);
  const replicas = new Map(memory.replicas);
  for (const [group, bytes] of disk.groupBytes)
    replicas.set(group, new Map(replicas.get(group)).set(DISK_QUOTA, bytes));
  return { quotas: [...memory.quotas, { quota: DISK_QUOTA, used, limit: used + disk.freeBytes }], replicas };
}

/** The input of the placement rule. A node that did not answer counts as unreachable. */
export function inputOfLoads(state: MetadataState, loads: readonly NodeLoad[]): PlacementInput {
  const answered = loads.map(({ node }) => node);
  return placementInput(state, answered, factsOf(loads));
}

/** The bytes of each data group's files, on its largest voter. */
export function fileBytesOf(state: MetadataState, loads: readonly NodeLoad[]): Map<number, number> {
  const largest = (group: number): number => {
    const voters = loads.filter(({ node }) => state.routing.groups.get(group)?.voters.includes(node));
    return Math.max(0, ...voters.map(({ fileBytes }) => fileBytes?.get(group) ?? 0));
  };
  return new Map(dataGroups(state).map((group) => [group, largest(group)]));
}

/** The placement input for only a share of a group, from 0 to 1: the part that a split would take off. */
export function withShare(input: PlacementInput, group: number, share: number): PlacementInput {
  const shrunk = ({ quotas, replicas }: NodeMemory): NodeMemory => {
    const footprint = [...(replicas.get(group) ?? [])].map(([quota, bytes]) => [quota, share * bytes] as const);
    return { quotas, replicas: new Map(replicas).set(group, new Map(footprint)) };
  };
  return { ...input, memory: new Map([...(input.memory ?? [])].map(([node, memory]) => [node, shrunk(memory)])) };
}

/**
 * A node whose program does not call `measureMemory` reports no quotas, only the groups of which a second copy would
 * not fit. Its free memory is then below the smallest of these.
 */
function estimatedMemory({ groups }: NodeLoad): NodeMemory {
  const free = Math.min(...groups.flatMap(({ bytes, isShortOfMemory }) => (isShortOfMemory === true ? bytes : [])));
  const footprint = (bytes: number): Map<string, number> => new Map(['data', 'memory'].map((quota) => [quota, bytes]));
  return {
    quotas: free === Infinity ? [] : [{ quota: 'data', used: 0, limit: free }],
    replicas: new Map(groups.map(({ group, bytes }) => [group, footprint(bytes)])),
  };
}
