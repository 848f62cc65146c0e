import { EMPTY_TOPOLOGY, withNode } from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import { checkNodeLimits, SERVERS_MAX } from './node-limits.js';

test('in a full cluster, only a server that takes the address of its former node may join', () => {
  const server = { name: undefined, state: 'active', voter: true, versions: { min: 1, max: 1 }, spkiPins: [] } as const;
  let topology = EMPTY_TOPOLOGY;
  for (let id = 1; id <= SERVERS_MAX; id++) {
    topology = withNode(topology, {
      ...server,
      id,
      addresses: [`mem://n${id}:1`],
      incarnation: `${id}`.padStart(16, '0'),
    });
  }
  const join = (address: string) => () =>
    checkNodeLimits(topology, [], { voter: true, incarnation: 'f'.repeat(16), addresses: [address] });
  expect(join('mem://n7:1')).not.toThrow();
  expect(join('mem://new:1')).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
