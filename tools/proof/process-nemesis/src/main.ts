#!/usr/bin/env node
import { fileURLToPath } from 'node:url';
import { program } from '@flotilla/fleet';
import { Command, InvalidArgumentError, Option } from 'commander';
import { NEMESIS_KINDS, type NemesisKind } from './plan/plan.js';
import { torture, type TortureOptions, type TortureReport } from './torture/torture.js';

interface Flags extends Omit<TortureOptions, 'kinds' | 'preload' | 'say'> {
  readonly nemesis: readonly NemesisKind[];
  readonly quiet?: boolean;
}

function number(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && Number.isFinite(value) && value > 0) return value;
  throw new InvalidArgumentError('Expected a number greater than 0.');
}

function nodes(text: string): number {
  if (text === '3' || text === '5') return Number(text);
  throw new InvalidArgumentError('Expected 3 or 5.');
}

function kinds(text: string): readonly NemesisKind[] {
  return text.split(',').map((name) => {
    const kind = NEMESIS_KINDS.find((one) => one === name);
    if (kind === undefined) throw new InvalidArgumentError(`Expected one or more of ${NEMESIS_KINDS.join(', ')}.`);
    return kind;
  });
}

const command = new Command('torture:processes')
  .description(
    'injects faults into a cluster of real server processes under load, and checks the results of its clients',
  )
  .option('--minutes <minutes>', 'duration of the faults, without the checks', number, 1)
  .option('--seed <seed>', 'seed of the faults and operations', '1')
  .option('--nodes <count>', 'number of members: 3 or 5', nodes, 3)
  .option('--groups <count>', 'number of data groups', number, 3)
  .option('--nemesis <kinds>', 'kinds of fault, separated by commas', kinds, NEMESIS_KINDS)
  .option(
    '--election-timeout-ms <ms>',
    'election timeout of the servers; the faults last for multiples of it',
    number,
    500,
  )
  .option('--http', 'add callers that use the HTTP API with tokens')
  .addOption(new Option('--tenants', 'run members with SQLite tenants, and call those').conflicts(['http', 'program']))
  .option('--program <path>', 'path of the flotilla program', program)
  .option('--folder <path>', 'parent folder for the data of the run (default: the temporary folder of the system)')
  .option('--keep', 'keep data, logs and histories even if the run passes')
  .option('--quiet', 'print only the last lines')
  .showHelpAfterError();

// Exit handlers stop the servers and unmount their disks.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => process.exit(130));

const flags = command.parse().opts<Flags>();
const begun = performance.now();
const report = await torture({
  ...flags,
  ...(flags.tenants === true && { program: fileURLToPath(new URL('./tenants/member-main.js', import.meta.url)) }),
  kinds: flags.nemesis,
  preload: fileURLToPath(new URL('./network/redirect-dials.js', import.meta.url)),
  say: flags.quiet === true ? () => undefined : (line) => process.stdout.write(`${line}\n`),
});
for (const problem of report.problems) process.stdout.write(`problem: ${problem}\n`);
if (report.kept !== undefined) process.stdout.write(`data, logs and histories: ${report.kept}\n`);
if (flags.http === true) process.stdout.write(`${httpLine(report)}\n`);
process.stdout.write(`${lastLine(report, flags.seed, (performance.now() - begun) / 60_000, flags.nemesis)}\n`);
process.exitCode = report.problems.length === 0 ? 0 : 1;

function httpLine({ http: { answered, interrupted, repeated, refused, events, resumed } }: TortureReport): string {
  const writes = `${interrupted} interrupted, ${repeated} repeated, ${refused} refused`;
  return `over HTTP: ${answered} results; writes: ${writes}; ${events} events, ${resumed} resumed streams`;
}

/** The last line of the output, which sums up the run. */
function lastLine(report: TortureReport, seed: string, minutes: number, kinds: readonly NemesisKind[]): string {
  const { operations, failed, indeterminate, events, compared, faults, skipped, problems, memoryPeak } = report;
  const injected = faults.text(kinds.filter((kind) => !skipped.includes(kind)));
  const notHere = skipped.length === 0 ? '' : `; skipped on this computer: ${skipped.join(', ')}`;
  const verdict = problems.length === 0 ? 'PASSED' : `FAILED (${problems.length})`;
  return [
    `seed ${seed}`,
    `${minutes.toFixed(1)} minutes`,
    `${operations} operations (${failed} failed, ${indeterminate} indeterminate)`,
    `${events} watch events`,
    `${compared} replicas compared`,
    `${Math.round(memoryPeak / 1_048_576)} MiB at most`,
    `faults: ${injected}${notHere}`,
    verdict,
  ].join('; ');
}
