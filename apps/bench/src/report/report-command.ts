import { readFile, writeFile } from 'node:fs/promises';
import { cpus, totalmem, type } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { type Measurement, parseFlags } from '../figures/measurement.js';
import { type Figure, type Figures, tableText } from '../figures/table.js';
import { MEASUREMENTS } from '../measurements.js';
import { fillPage } from './fill-page.js';
import { barChartSvg, plotsOf } from './plots.js';

export const REPORT_USAGE: string = `bench report [NAME…] [--draw-only]

Runs the benchmarks of docs/reference/performance.md, or the named ones, and stores the results in docs/reference/performance/figures.json.
Then makes that page's tables and plots, the README's tables and apps/bench/RESULTS.md, from the file. --draw-only measures nothing.`;

const GIB = 1024 ** 3;
const ROOT = new URL('../../../', import.meta.url);
const FIGURES = new URL('docs/reference/performance/figures.json', ROOT);
const PAGES = ['README.md', 'docs/reference/performance.md', 'apps/bench/RESULTS.md'].map(
  (path) => new URL(path, ROOT),
);

export async function runReport(words: readonly string[], print: (line: string) => void): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...words],
    options: { 'draw-only': { type: 'boolean' } },
    allowPositionals: true,
  });
  const chosen = positionals.length > 0 ? positionals.map(measurementNamed) : MEASUREMENTS;
  for (const measurement of values['draw-only'] === true ? [] : chosen) {
    print(`\n${measurement.name}`);
    const figure = await measureFigure(measurement);
    print(tableText(figure, { pad: true }));
    const figures = { ...(await readFigures()), [measurement.name]: figure };
    await writeFile(FIGURES, `${JSON.stringify(figures, rounded, 2)}\n`);
  }
  await draw(await readFigures());
  return 0;
}

function measurementNamed(name: string): Measurement {
  const found = MEASUREMENTS.find((each) => each.name === name);
  if (found !== undefined) return found;
  throw new RangeError(`the name must be one of ${MEASUREMENTS.map((each) => each.name).join(', ')}, got ${name}`);
}

async function measureFigure(measurement: Measurement): Promise<Figure> {
  const before = await busyPercent();
  const table = await measurement.measure(parseFlags(measurement, []));
  return { machine: await describeMachine(), busyPercent: [before, await busyPercent()], ...table };
}

/** The release, the day, the hardware and the software of a measurement. */
async function describeMachine(): Promise<string> {
  const { version } = JSON.parse(await readFile(new URL('package.json', ROOT), 'utf8')) as { version: string };
  const day = new Date().toISOString().slice(0, 10);
  const hardware = `${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${Math.round(totalmem() / GIB)} GiB`;
  return `Flotilla ${version}, ${day}, ${hardware}, ${type()}, Node ${process.versions.node}`;
}

/** How busy the processors are during the next second, in percent. */
async function busyPercent(): Promise<number> {
  const before = processorTimes();
  await delay(1_000);
  const after = processorTimes();
  return Math.round((100 * (after.busy - before.busy)) / (after.all - before.all));
}

function processorTimes(): { readonly busy: number; readonly all: number } {
  const times = cpus().map((cpu) => cpu.times);
  const busy = times.reduce((sum, { user, nice, sys, irq }) => sum + user + nice + sys + irq, 0);
  return { busy, all: times.reduce((sum, { idle }) => sum + idle, busy) };
}

async function readFigures(): Promise<Figures> {
  return JSON.parse(await readFile(FIGURES, 'utf8')) as Figures;
}

function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Number(value.toFixed(3)) : value;
}

async function draw(figures: Figures): Promise<void> {
  for (const [name, chart] of Object.entries(plotsOf(figures))) {
    await writeFile(new URL(`${name}.svg`, FIGURES), barChartSvg(chart));
  }
  for (const page of PAGES) await writeFile(page, fillPage(await readFile(page, 'utf8'), figures));
}
