import { gauge } from '@flotilla/kv/internal/endpoint';
import { expect, test } from 'vitest';
import { withGroupsSummed } from './summed-groups.js';

test('the series of groups become one, in which a single group in trouble shows', () => {
  const samples = [1, 0, 1].map((value, group) => ({ labels: { group: String(group) }, value }));
  const summed = ['keys', 'has_leader', 'stopped'].map(
    (name) => withGroupsSummed(gauge(`flotilla_group_${name}`, '', samples)).samples,
  );
  expect(summed).toEqual([2, 0, 1].map((value) => [{ labels: {}, value }]));
  const other = gauge('flotilla_peer_connected', '', [{ labels: { peer: '2' }, value: 1 }]);
  expect(withGroupsSummed(other)).toBe(other);
});
