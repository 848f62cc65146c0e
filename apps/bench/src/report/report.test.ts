import { expect, test } from 'vitest';
import type { Figures } from '../figures/table.js';
import { fillPage } from './fill-page.js';
import { barChartSvg, plotsOf } from './plots.js';

const rows = [
  { groups: 1, 'per s': 1234.5, ratio: 0.5 },
  { groups: 48, 'per s': { median: 2000, lowest: 1900, highest: 2500 }, ratio: 1.99 },
];
const figures: Figures = { groups: { machine: 'a machine', busyPercent: [1, 2], rows, notes: [] } };
const page = (name: string): string => `before\n<!-- figures: ${name} -->stale<!-- end -->\nafter`;

test('filling a page replaces its figures and keeps the text around them', () => {
  const filled = fillPage(page('groups'), figures);
  expect(filled).toMatch(/^before\n.*\| 1 \| 1,235 \| 0.500 \|.*a machine.*\nafter$/s);
  expect(filled).not.toContain('stale');
  expect(fillPage(filled, figures)).toBe(filled);
});

test('a short table has the spread of its figures, its command and its computer', () => {
  const filled = fillPage(page('groups:short'), figures);
  expect(filled).toContain('| 48 | 2,000 (1,900–2,500) | 1.99 |');
  expect(filled).toContain('`npm run bench -- groups`, a machine.');
});

test('plots are valid when the other system was not measured', () => {
  for (const chart of Object.values(plotsOf(figures))) expect(barChartSvg(chart)).not.toMatch(/NaN|Infinity/);
});
