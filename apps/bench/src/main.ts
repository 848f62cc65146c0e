import { fileURLToPath } from 'node:url';
import { BROWSER_USAGE, runBrowser } from './browser/browser-command.js';
import { type Measurement, parseFlags, usageOf } from './figures/measurement.js';
import { tableLines } from './figures/table.js';
import { GROWTH_USAGE, runGrowth } from './growth/growth-command.js';
import { MEASUREMENTS } from './measurements.js';
import { REPORT_USAGE, runReport } from './report/report-command.js';
import { runTransports, TRANSPORTS_USAGE } from './transports/transports-command.js';

type Command = (words: readonly string[]) => number | Promise<number>;

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['report', (words) => runReport(words, print)],
  ...MEASUREMENTS.map((each): [string, Command] => [each.name, (words) => runMeasurement(each, words)]),
  ['growth', (words) => runGrowth(words, print)],
  ['browser', (words) => runBrowser(words, { print, app: fileURLToPath(new URL('../', import.meta.url)) })],
  ['transports', (words) => runTransports(words, print)],
]);

const USAGE = `usage: ${[REPORT_USAGE, ...MEASUREMENTS.map(usageOf), GROWTH_USAGE, TRANSPORTS_USAGE, BROWSER_USAGE].join('\n\n       ')}`;

async function runMeasurement(measurement: Measurement, words: readonly string[]): Promise<number> {
  const own = words.filter((word) => word !== '--json');
  const table = await measurement.measure(parseFlags(measurement, own));
  print(words.includes('--json') ? JSON.stringify(table) : tableLines(table).join('\n'));
  return 0;
}

async function main(given: readonly string[]): Promise<number> {
  const [name, ...words] = given;
  const isAsked = given.includes('--help') || given.includes('-h');
  const command = commands.get(name ?? '');
  if (isAsked || command === undefined) {
    print(USAGE);
    return isAsked ? 0 : 1;
  }
  try {
    return await command(words);
  } catch (error) {
    print(error instanceof Error ? error.message : String(error));
    return 1;
  }
}

process.exitCode = await main(process.argv.slice(2));
