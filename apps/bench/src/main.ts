import { BUNDLES } from './bundles.js';
import { type Measurement, parseFlags, usageOf } from './figures/measurement.js';
import { tableText } from './figures/table.js';
import { GROWTH_USAGE, runGrowth } from './growth/growth-command.js';
import { MEASUREMENTS } from './measurements.js';
import { REPORT_USAGE, runReport } from './report/report-command.js';

type Command = (words: readonly string[]) => number | Promise<number>;

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const TABLES = [...MEASUREMENTS, BUNDLES];

const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['report', (words) => runReport(words, print)],
  ...TABLES.map((each): [string, Command] => [each.name, (words) => runMeasurement(each, words)]),
  ['growth', (words) => runGrowth(words, print)],
]);

const USAGE = `usage: ${[REPORT_USAGE, ...TABLES.map(usageOf), GROWTH_USAGE].join('\n\n       ')}`;

async function runMeasurement(measurement: Measurement, words: readonly string[]): Promise<number> {
  const own = words.filter((word) => word !== '--json');
  const table = await measurement.measure(parseFlags(measurement, own));
  print(words.includes('--json') ? JSON.stringify(table) : tableText(table, { pad: true }));
  return 0;
}

async function main(given: readonly string[]): Promise<number> {
  const [name, ...words] = given;
  const wantsHelp = given.includes('--help') || given.includes('-h');
  const command = commands.get(name ?? '');
  if (wantsHelp || command === undefined) {
    print(USAGE);
    return wantsHelp ? 0 : 1;
  }
  try {
    return await command(words);
  } catch (error) {
    print(error instanceof Error ? error.message : String(error));
    return 1;
  }
}

process.exitCode = await main(process.argv.slice(2));
