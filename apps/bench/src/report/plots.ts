import { cellText, type Row } from '../figures/table.js';
import type { BarChart } from './bar-chart.js';
import { type Figures, numberIn, rowsOf } from './figures.js';

/** The plots of docs/performance.md, by the names of their files. */
export function plotsOf(figures: Figures): Readonly<Record<string, BarChart>> {
  const requests = (operation: string) => beside('etcd', 'clients', rowsOf(figures, 'puts', { operation }));
  const steps = rowsOf(figures, 'timeline').map((row) => ({
    label: cellText(row['step']),
    start: numberIn(row, 'begins at µs'),
    values: [numberIn(row, 'takes µs')],
  }));
  return {
    puts: { title: 'Durable puts per second', ...requests('put') },
    gets: { title: 'Linearizable gets per second', ...requests('get') },
    groups: { title: 'Durable proposals per second', ...beside('dragonboat', 'groups', rowsOf(figures, 'groups')) },
    timeline: { title: 'One put, in µs', series: [], groups: steps },
  };
}

function beside(peer: string, size: string, rows: readonly Row[]): Omit<BarChart, 'title'> {
  const groups = rows.map((row) => ({
    label: `${size}: ${cellText(row[size])}`,
    values: [numberIn(row, 'per s'), numberIn(row, `${peer} per s`)],
  }));
  return { series: ['Flotilla', peer], groups };
}
