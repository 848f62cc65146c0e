import { cellText, type Figures, numberIn, type Row, rowsOf, type Table } from '../figures/table.js';

/** What the project aims for, and whether the figures reach it. A target is met only if all its rows meet it. */
export function targetsOf(figures: Figures): Table {
  const column = (name: string, key: string, where?: Row) =>
    rowsOf(figures, name, where).map((row) => numberIn(row, key));
  const puts = rowsOf(figures, 'puts', { operation: 'put' });
  const p99 = puts.map((row) => numberIn(row, 'p99 ms') / numberIn(row, 'etcd p99 ms'));
  const rows = [
    ...puts.map((row) =>
      target(`puts per second, ${cellText(row['clients'])} in flight, × etcd`, [numberIn(row, 'ratio')], '≥', 2),
    ),
    target('p99 of puts, × etcd', p99, '≤', 1),
    target('server CPU per put, × etcd', column('puts', 'CPU ratio', { operation: 'put' }), '≤', 0.6),
    target('adds to one key, × puts', column('adds', 'ratio'), '≥', 0.8),
    target('puts over HTTP, × etcd', column('http', 'ratio', { operation: 'put' }), '≥', 2),
    target('gets over HTTP, × etcd', column('http', 'ratio', { operation: 'get' }), '≥', 2),
    target('a client with a token, × one without', column('tokens', 'ratio'), '≥', 0.95),
    target('lock-unlock pairs per second, × etcd', column('locks', 'ratio'), '≥', 2),
    target('commands with 100,000 instances, × puts', column('machines', 'ratio', { instances: 100_000 }), '≥', 0.5),
    target('core with an array per entry, × etcd/raft', column('core', 'own ratio'), '≥', 1),
    target('core with entries as views, × etcd/raft', column('core', 'slab ratio'), '≥', 1),
    target('1 group, × dragonboat', column('groups', 'ratio', { groups: 1 }), '≥', 0.5),
    target('48 groups, × dragonboat', column('groups', 'ratio', { groups: 48 }), '≥', 2),
    target('10,000 idle groups, % of a core', column('idle', '% of a core, all nodes', { groups: 10_000 }), '≤', 2),
    target('idle replica, bytes', column('idle', 'bytes per replica', { groups: 10_000 }), '≤', 2_300),
    target('its core alone, bytes', column('idle', 'bytes per core alone', { groups: 10_000 }), '≤', 2_300),
    target('killed leader, median ms', column('failover', 'killed, median ms'), '≤', 250),
    target('killed leader, worst ms', column('failover', 'killed, worst ms'), '≤', 750),
    target('rolling restart, worst ms', column('failover', 'rolling restart, worst ms'), '≤', 50),
    target('restart with 1,000,000 entries, × reading', column('restart', 'ratio', { entries: 1_000_000 }), '≤', 1.5),
    target('snapshot of 256 MiB, × a copy', column('snapshot', 'ratio', { MiB: 256 }), '≥', 0.8),
    target('p99 during that snapshot, × before', column('snapshot', 'p99 ratio', { MiB: 256 }), '≤', 1.5),
  ];
  return { rows, notes: [] };
}

/** The lowest and the highest of some numbers. */
function rangeText(numbers: readonly number[]): string {
  return [...new Set([Math.min(...numbers), Math.max(...numbers)].map(cellText))].join(' to ');
}

function target(figure: string, numbers: readonly number[], sign: '≥' | '≤', bound: number): Row {
  const row = { figure, target: `${sign} ${bound.toLocaleString('en-US')}`, measured: rangeText(numbers) };
  if (numbers.length === 0 || numbers.some(Number.isNaN)) return { ...row, result: 'not measured' };
  const isMet = numbers.every((number) => (sign === '≥' ? number >= bound : number <= bound));
  return { ...row, result: isMet ? 'met' : '**missed**' };
}
