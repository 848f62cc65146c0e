import { failures, splitStepText } from '@flotilla/node/internal/health';
import { toned } from '../output/print.js';
import { type Cell, NO_LEADER, sizeCell, table } from '../output/table.js';
import type { Load, TopFigures, TopGroup, TopNode } from './top-figures.js';

const LOAD_TITLES = ['WRITES/S', 'READS/S', 'KEYS', 'MEMORY'];

/**
 * The figures for people, in at most `rows` lines. Groups come last and the troubled and the busiest first, so quiet
 * ones are cut.
 *
 * @param advice Printable lines, which follow the summary
 */
export function topLines(
  figures: TopFigures,
  rows: number = Number.POSITIVE_INFINITY,
  advice: readonly string[] = [],
): readonly string[] {
  const { nodes, groups, moves, splits } = figures;
  const moveRows = moves.map(({ group, from, to, phase }) => [
    `group ${group}`,
    from.join(' ') || '-',
    to.join(' ') || '-',
    phase,
  ]);
  for (const split of splits)
    moveRows.push([`group ${split.group}`, '-', `group ${split.child}`, `splitting: ${splitStepText(split)}`]);
  const reasons = failures(figures.health)
    .slice(0, Math.floor(rows / 4))
    .map((text) => toned(text, 'bad'));
  const hasFiles = groups.some(({ fileBytes }) => fileBytes !== 0);
  const loadTitles = hasFiles ? [...LOAD_TITLES, 'FILES'] : LOAD_TITLES;
  // Advice comes in pairs of lines, and gets a quarter of a screen.
  const parts = [
    [summary(figures), ...reasons, ...advice.slice(0, 2 * Math.floor(rows / 8)), ''].join('\n'),
    table(
      ['ID', 'NAME', 'STATE', 'LEADS/HOLDS', 'BUSY', ...loadTitles],
      nodes.map((node) => nodeRow(node, hasFiles)),
    ),
    ...(moveRows.length === 0 ? [] : [table(['MOVING', 'FROM', 'TO', 'PHASE'], moveRows)]),
    table(
      ['GROUP', 'LEADER', 'VOTERS', 'VSHARDS', 'TRAILS BY', ...loadTitles],
      groups.toSorted(byUrgency(figures)).map((group) => groupRow(group, hasFiles)),
    ),
  ];
  const lines = parts.join('\n').trimEnd().split('\n');
  if (lines.length <= rows) return lines;
  return [...lines.slice(0, rows - 1), `… ${lines.length - rows + 1} more lines: flotilla top --count 1`];
}

function summary({ nodes, groups, moves, splits }: TopFigures): string {
  const up = nodes.filter(({ state }) => state !== 'unreachable').length;
  const led = groups.filter(({ leader }) => leader !== null).length;
  const total = (field: 'writesPerSecond' | 'readsPerSecond'): number =>
    groups.reduce((sum, group) => sum + group[field], 0);
  return [
    toned(`${up}/${nodes.length} nodes up`, up === nodes.length ? 'good' : 'bad'),
    toned(`${led}/${groups.length} groups led`, led === groups.length && led > 0 ? 'good' : 'bad'),
    `${moves.length + splits.length} moving`,
    `${total('writesPerSecond')} writes/s`,
    `${total('readsPerSecond')} reads/s`,
  ].join(', ');
}

function nodeRow(node: TopNode, hasFiles: boolean): Cell[] {
  const { id, name, state, leads, holds, busy } = node;
  return [
    id === 0 ? '?' : id,
    { text: name },
    { text: state, tone: state === 'ready' ? 'good' : 'bad' },
    `${leads}/${holds}`,
    busy === null ? '-' : `${Math.round(100 * busy)}%`,
    ...loadCells(node, hasFiles).map((cell) => (state === 'unreachable' ? '-' : cell)),
  ];
}

function groupRow(row: TopGroup, hasFiles: boolean): Cell[] {
  const { group, leader, voters, vshardCount, lag } = row;
  return [group, leader ?? NO_LEADER, voters.join(' '), vshardCount, lag, ...loadCells(row, hasFiles)];
}

function loadCells({ writesPerSecond, readsPerSecond, keys, bytes, fileBytes }: Load, hasFiles: boolean): Cell[] {
  return [writesPerSecond, readsPerSecond, keys, sizeCell(bytes), ...(hasFiles ? [sizeCell(fileBytes)] : [])];
}

/** Groups without a leader, then those with the most problems. A server that is down gives most groups one. */
function byUrgency({ health }: TopFigures): (a: TopGroup, b: TopGroup) => number {
  const problems = Map.groupBy(
    health.problems.flatMap(({ groups }) => groups),
    (group) => group,
  );
  const trouble = ({ group, leader }: TopGroup): number =>
    leader === null ? Number.MAX_SAFE_INTEGER : (problems.get(group)?.length ?? 0);
  const requests = (group: TopGroup): number => group.writesPerSecond + group.readsPerSecond;
  return (a, b) => trouble(b) - trouble(a) || requests(b) - requests(a);
}
