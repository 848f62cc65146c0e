import { cellText, type Figures, numberIn, type Row, rowsOf, type Table, tableText } from '../figures/table.js';

const SECTION = /<!-- figures: (\S+) -->[^]*?<!-- end -->/g;

/**
 * Replaces the text between each `<!-- figures: NAME -->` and `<!-- end -->` of a page. `NAME:short` leaves out the
 * conditions of the run, and the columns of medians and CPU time. `NAME:machine` has only the day and the computer.
 */
export function fillPage(page: string, figures: Figures): string {
  return page.replaceAll(
    SECTION,
    (_, name: string) => `<!-- figures: ${name} -->\n\n${section(name, figures)}\n\n<!-- end -->`,
  );
}

function section(name: string, figures: Figures): string {
  if (name === 'headline') return tableText(headlineOf(figures));
  const [benchmark = '', form] = name.split(':');
  const figure = figures[benchmark];
  if (figure === undefined) return 'Not measured.';
  if (form === 'machine') return `Measured on ${figure.machine}.`;
  if (form === 'short') return tableText({ rows: figure.rows.map(withoutDetails), notes: [] });
  const [before, after] = figure.busyPercent;
  const load = `Other work used ${before} % of the processors before the run and ${after} % after it.`;
  return `${tableText(figure)}\n\n\`npm run bench -- ${name}\`, ${figure.machine}.\n${load}`;
}

function withoutDetails(row: Row): Row {
  return Object.fromEntries(Object.entries(row).filter(([column]) => !/p50|CPU/.test(column)));
}

function headlineOf(figures: Figures): Table {
  const rate = (where: Row): string =>
    rowsOf(figures, 'puts', where)
      .map(
        (row) =>
          `${cellText(row['per s'])} (${numberIn(row, 'ratio').toFixed(1)} × etcd; runs: ${cellText(row['ratios of the runs'])})`,
      )
      .join();
  const rows = rowsOf(figures, 'puts', { operation: 'put' }).map(({ clients = null }) => ({
    clients,
    'durable puts per second': rate({ operation: 'put', clients }),
    'linearizable gets per second': rate({ operation: 'get', clients }),
  }));
  return { rows, notes: [] };
}
