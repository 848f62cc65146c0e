import type { FlotillaClient } from '@flotilla/client';
import { VSHARD_COUNT } from '@flotilla/routing';
import { vshardOfTenant } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { continuedSelection, selectionOf } from './tenant-selection.js';

test('a restore of a group keeps the tenants that a split moves, while it runs and when it is continued', async () => {
  const client = { layout: { groups: [1], vshards: Array.from({ length: VSHARD_COUNT }, () => 1) } };
  const select = () => selectionOf(client as unknown as FlotillaClient, 'default', [], { group: [1] });
  const first = await select();
  client.layout = { groups: [1, 2], vshards: client.layout.vshards.with(vshardOfTenant('moved'), 2) };
  const later = await select();
  const unfinished = { request: '', cluster: '', timeMs: 0, runs: [], vshards: first.vshards };
  const selections = [first, continuedSelection(later, unfinished), continuedSelection(later, undefined)];
  expect(selections.map(({ includes }) => includes('moved'))).toEqual([true, true, false]);
});
