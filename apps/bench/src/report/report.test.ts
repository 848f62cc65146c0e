import { expect, test } from 'vitest';
import { barChartSvg } from './bar-chart.js';
import type { Figures } from './figures.js';
import { fillPage } from './fill-page.js';
import { plotsOf } from './plots.js';

const rows = [
  { groups: 1, 'per s': 1234.5, ratio: 0.5 },
  { groups: 48, 'per s': 2000, ratio: 1.99 },
];
const figures: Figures = { groups: { machine: 'a machine', busyPercent: [1, 2], rows, notes: [] } };
const page = (name: string): string => `before\n<!-- figures: ${name} -->stale<!-- end -->\nafter`;

test('a page gets the figures and keeps its own text', () => {
  const filled = fillPage(page('groups'), figures);
  expect(filled).toMatch(/^before\n.*\| 1 \| 1,235 \| 0.500 \|.*a machine.*\nafter$/s);
  expect(filled).not.toContain('stale');
  expect(fillPage(filled, figures)).toBe(filled);
});

test('a target is met, missed or not measured', () => {
  const filled = fillPage(page('targets'), figures);
  expect(filled).toContain('| 1 group, × dragonboat | ≥ 0.5 | 0.500 | met |');
  expect(filled).toContain('| 48 groups, × dragonboat | ≥ 2 | 1.99 | **missed** |');
  expect(filled).toContain('| killed leader, worst ms | ≤ 750 | - | not measured |');
});

test('plots are valid without the peer', () => {
  for (const chart of Object.values(plotsOf(figures))) expect(barChartSvg(chart)).not.toMatch(/NaN|Infinity/);
});
