import type { LastingFaultPlan } from '@flotilla/simulator/internal';

const CLUSTER = { seed: 1, nodes: 6, groups: 12, movesMax: 4 };

/** Scenarios in which nothing is healed for the cluster. Each is a plan for a `LastingFaultRun`. */
export const LASTING_FAULT_SCENARIOS: Readonly<Record<string, LastingFaultPlan>> = {
  // The group loses its leader with that server, and its stopped replicas elect no other, although most are alive.
  'stopped-group-and-dead-server': {
    ...CLUSTER,
    faults: [
      { kind: 'stopped-group', computer: 'n2', isLed: true, afterMs: 0 },
      { kind: 'dead-server', computer: 'n2', afterMs: 5_000 },
    ],
  },
  // A single broken replica might leave by a move for balance.
  'broken-server': { ...CLUSTER, faults: [{ kind: 'broken-server', computer: 'n3', afterMs: 0 }] },
  // The leader of group 0 does not hold the group. Otherwise the split would already count as a move during an
  // election.
  'stopped-large-group': {
    ...CLUSTER,
    groups: 2,
    state: 'memory',
    faults: [{ kind: 'stopped-large-group', computer: 'n6', afterMs: 0 }],
  },
  // The free share of a disk must hold a snapshot, and the segments that the log takes while it compacts. With fewer
  // groups the disks are smaller, and can fill without any repair.
  'dead-server-and-tight-disks': {
    ...CLUSTER,
    nodes: 4,
    groups: 24,
    state: 'memory',
    faults: [
      { kind: 'tight-disks', computer: 'n1', afterMs: 5_000 },
      { kind: 'dead-server', computer: 'n4', afterMs: 0 },
    ],
  },
  // The moves for balance to the new server take all places before the repairs need one.
  'cramped-newcomer-and-dead-server': {
    ...CLUSTER,
    nodes: 4,
    state: 'memory',
    faults: [
      { kind: 'cramped-newcomer', computer: 'n1', afterMs: 0 },
      { kind: 'dead-server', computer: 'n2', afterMs: 40_000 },
    ],
  },
};
