import { type Figure, type Figures, type Row, rowsOf, tableText } from '../figures/table.js';

const SECTION = /<!-- figures: (\S+) -->[^]*?<!-- end -->/g;

/**
 * Replaces the text between each `<!-- figures: NAME -->` and `<!-- end -->` of a page with a table, its command and
 * its computer. `NAME:short` leaves out the notes and the details, and `NAME:headline` keeps only rates and ratios.
 */
export function fillPage(page: string, figures: Figures): string {
  return page.replaceAll(
    SECTION,
    (_, name: string) => `<!-- figures: ${name} -->\n\n${section(name, figures)}\n\n<!-- end -->`,
  );
}

function section(name: string, figures: Figures): string {
  const [benchmark = '', form] = name.split(':');
  const figure = figures[benchmark];
  if (figure === undefined) return 'Not measured.';
  const source = `\`npm run bench -- ${benchmark}\`, ${figure.machine}.`;
  if (form === undefined) return `${tableText(figure)}\n\n${source}\n${otherWork(figure)}`;
  const rows = form === 'short' ? withoutColumns(figure.rows, /p50|CPU|Deno per s/) : headlineOf(figures, benchmark);
  return `${tableText({ rows, notes: [] })}\n\n${source}`;
}

function otherWork({ busyPercent: [before, after] }: Figure): string {
  return `Other work used ${before} % of the processors before the run and ${after} % after it.`;
}

function withoutColumns(rows: readonly Row[], names: RegExp): Row[] {
  return rows.map((row) => Object.fromEntries(Object.entries(row).filter(([column]) => !names.test(column))));
}

/** The rows for the README. Puts and gets stand side by side. */
function headlineOf(figures: Figures, benchmark: string): Row[] {
  if (benchmark !== 'puts') return withoutColumns(rowsOf(figures, benchmark), /Deno/);
  return rowsOf(figures, 'puts', { operation: 'put' }).map(({ clients = null, ...put }) => {
    const [get] = rowsOf(figures, 'puts', { operation: 'get', clients });
    return {
      clients,
      'durable puts per s': put['per s'] ?? null,
      'puts ÷ etcd': put['ratio'] ?? null,
      'linearizable gets per s': get?.['per s'] ?? null,
      'gets ÷ etcd': get?.['ratio'] ?? null,
    };
  });
}
