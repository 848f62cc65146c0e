import { cellText, type Figures, numberIn, type Row, rowsOf, type Table, tableText } from '../figures/table.js';
import { targetsOf } from './targets.js';

const SECTION = /<!-- figures: (\S+) -->[^]*?<!-- end -->/g;

/** Replaces the text between each `<!-- figures: NAME -->` and `<!-- end -->` of a page. */
export function fillPage(page: string, figures: Figures): string {
  return page.replaceAll(
    SECTION,
    (_, name: string) => `<!-- figures: ${name} -->\n\n${section(name, figures)}\n\n<!-- end -->`,
  );
}

function section(name: string, figures: Figures): string {
  if (name === 'targets') return tableText(targetsOf(figures));
  if (name === 'headline') return tableText(headlineOf(figures));
  const figure = figures[name];
  if (figure === undefined) return 'Not measured.';
  const [before, after] = figure.busyPercent;
  const load = `Other work used ${before} % of the processors before the run and ${after} % after it.`;
  return `${tableText(figure)}\n\n\`npm run bench -- ${name}\`, ${figure.machine}.\n${load}`;
}

function headlineOf(figures: Figures): Table {
  const rate = (where: Row): string =>
    rowsOf(figures, 'puts', where)
      .map((row) => `${cellText(row['per s'])} (${numberIn(row, 'ratio').toFixed(1)} × etcd)`)
      .join();
  const rows = rowsOf(figures, 'puts', { operation: 'put' }).map(({ clients = null }) => ({
    clients,
    'durable puts per second': rate({ operation: 'put', clients }),
    'linearizable gets per second': rate({ operation: 'get', clients }),
  }));
  return { rows, notes: [] };
}
