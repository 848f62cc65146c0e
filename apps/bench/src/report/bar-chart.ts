import { cellText } from '../figures/table.js';

/** Horizontal bars on one linear scale from 0. */
export interface BarChart {
  readonly title: string;
  /** A name for each bar of a group. Empty: no legend. */
  readonly series: readonly string[];
  readonly groups: readonly { readonly label: string; readonly start?: number; readonly values: readonly number[] }[];
}

const COLOURS = ['#0b6bcb', '#9aa4af'];
const [WIDTH, LEFT, RIGHT, TOP] = [760, 200, 80, 64];
const [BAR, GAP, LEGEND] = [16, 10, 160];

/** The chart as SVG. It has its own background, so it can be read on dark pages too. */
export function barChartSvg({ title, series, groups }: BarChart): string {
  const ends = groups.flatMap(({ start = 0, values }) => values.map((value) => start + value));
  const scale = (WIDTH - LEFT - RIGHT) / Math.max(...ends.filter(Number.isFinite));
  const shapes = [text(16, 14, title, ' font-size="15" font-weight="bold"')];
  for (const [at, name] of series.entries()) {
    shapes.push(bar(LEFT + at * LEGEND, 38, BAR, at), text(LEFT + at * LEGEND + BAR + 6, 38, name));
  }
  let y = TOP;
  for (const { label, start = 0, values } of groups) {
    shapes.push(text(LEFT - GAP, y + ((values.length - 1) * BAR) / 2, label, ' text-anchor="end"'));
    for (const [at, value] of values.entries()) {
      const [x, width] = [LEFT + Math.round(start * scale), Math.ceil(value * scale) || 0];
      shapes.push(bar(x, y, width, at), text(x + width + 6, y, cellText(value)));
      y += BAR;
    }
    y += GAP;
  }
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${y}" viewBox="0 0 ${WIDTH} ${y}" font-family="sans-serif" font-size="12">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...shapes,
    '</svg>\n',
  ].join('\n');
}

function bar(x: number, y: number, width: number, series: number): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${BAR - 2}" fill="${COLOURS[series]}"/>`;
}

function text(x: number, top: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${top + 11}"${attributes}>${content}</text>`;
}
