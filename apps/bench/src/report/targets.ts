import { cellText, type Row, type Table } from '../figures/table.js';
import { type Figures, numberIn, rowsOf } from './figures.js';

/** What the project aims for, and whether the figures reach it. A target is met only if all its rows meet it. */
export function targetsOf(figures: Figures): Table {
  const column = (name: string, key: string, where?: Row) =>
    rowsOf(figures, name, where).map((row) => numberIn(row, key));
  const puts = rowsOf(figures, 'puts', { operation: 'put' });
  const p99 = puts.map((row) => numberIn(row, 'p99 ms') / numberIn(row, 'etcd p99 ms'));
  const rows = [
    ...puts.map((row) =>
      judged(`puts per second, ${cellText(row['clients'])} in flight, × etcd`, [numberIn(row, 'ratio')], '≥', 2),
    ),
    judged('p99 of puts, × etcd', p99, '≤', 1),
    judged('server CPU per put, × etcd', column('puts', 'CPU ratio', { operation: 'put' }), '≤', 0.6),
    judged('lock-unlock pairs per second, × etcd', column('locks', 'ratio'), '≥', 2),
    judged('core with an array per entry, × etcd/raft', column('core', 'own ratio'), '≥', 1),
    judged('core with entries as views, × etcd/raft', column('core', 'slab ratio'), '≥', 1),
    judged('1 group, × dragonboat', column('groups', 'ratio', { groups: 1 }), '≥', 0.5),
    judged('48 groups, × dragonboat', column('groups', 'ratio', { groups: 48 }), '≥', 2),
    judged('10,000 idle groups, % of a core', column('idle', '% of a core, all nodes', { groups: 10_000 }), '≤', 2),
    judged('idle replica, bytes', column('idle', 'bytes per replica', { groups: 10_000 }), '≤', 2_300),
    judged('its core alone, bytes', column('idle', 'bytes per core alone', { groups: 10_000 }), '≤', 2_300),
    judged('killed leader, median ms', column('failover', 'killed, median ms'), '≤', 250),
    judged('killed leader, worst ms', column('failover', 'killed, worst ms'), '≤', 750),
    judged('rolling restart, worst ms', column('failover', 'rolling restart, worst ms'), '≤', 50),
    judged('restart with 1,000,000 entries, × reading', column('restart', 'ratio', { entries: 1_000_000 }), '≤', 1.5),
    judged('snapshot of 256 MiB, × a copy', column('snapshot', 'ratio', { MiB: 256 }), '≥', 0.8),
    judged('p99 during that snapshot, × before', column('snapshot', 'p99 ratio', { MiB: 256 }), '≤', 1.5),
    judged('event loop, worst CPU ms', column('event-loop', 'worst CPU ms'), '≤', 10),
  ];
  return { rows, notes: [] };
}

/** The lowest and the highest of some numbers. */
function rangeText(numbers: readonly number[]): string {
  return [...new Set([Math.min(...numbers), Math.max(...numbers)].map(cellText))].join(' to ');
}

function judged(figure: string, numbers: readonly number[], sign: '≥' | '≤', bound: number): Row {
  const row = { figure, target: `${sign} ${bound.toLocaleString('en-US')}`, measured: rangeText(numbers) };
  if (numbers.length === 0 || numbers.some(Number.isNaN)) return { ...row, result: 'not measured' };
  const isMet = numbers.every((number) => (sign === '≥' ? number >= bound : number <= bound));
  return { ...row, result: isMet ? 'met' : '**missed**' };
}
