import { expect, test } from 'vitest';
import { DEFAULT_CLUSTER_CONFIG } from '../config/cluster-config.js';
import { factorForRepair } from './repair-factor.js';

function factor({ groups = 64, mib = 1, dead = [3], draining = 0, answering = [1, 2], settings = {} }) {
  const ids = Array.from({ length: groups }, (_, id) => id);
  const state = {
    topology: { nodes: new Map([[draining, { state: 'draining' }]]) },
    routing: { groups: new Map(ids.map((id) => [id, { voters: [1, 2, 3] }])) },
  };
  const [loads, sizes] = [answering.map((node) => ({ node })), new Map([[1, mib * 1_048_576]])];
  const findings = { state, loads, sizes, dead: new Set(dead) };
  return factorForRepair(findings as never, { ...DEFAULT_CLUSTER_CONFIG, ...settings });
}

test.each([
  ['small groups of a dead server', {}, 16],
  ['those of a server that is being removed, and is down', { dead: [], draining: 3 }, 16],
  ['those of one that still runs', { dead: [], draining: 3, answering: [1, 2, 3] }, 1],
  ['those of one that is only down', { dead: [] }, 1],
  ['groups of up to 8 MiB', { mib: 8 }, 4],
  ['large groups', { mib: 100 }, 1],
  ['few groups', { groups: 15 }, 1],
  ['a limit that the operator has chosen', { settings: { rebalanceMovesMax: 2 } }, 1],
])('the factor for %s', (_, cluster, expected) => expect(factor(cluster)).toBe(expected));
