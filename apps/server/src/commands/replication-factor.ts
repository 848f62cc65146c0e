import type { FlotillaClient } from '@flotilla/client';
import { clusterHealth, type Problem, type ProblemKind, problemText } from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { movesOf, newestReport } from '../moves/moves.js';
import { confirmed, errorLine, json, line, warn } from '../output/print.js';
import { withProgress } from '../output/progress.js';

interface FactorOptions extends ConnectionOptions {
  readonly wait?: true;
  readonly yes?: true;
}

interface Replication {
  readonly replicationFactor: number;
  readonly movingGroups: number;
  /** Why groups have fewer working voters than the factor. */
  readonly problems: readonly Problem[];
}

const TOO_FEW_VOTERS = new Set<ProblemKind>(['no_quorum', 'voters_missing', 'too_few_replicas', 'single_server']);

/** `flotilla replication-factor [COUNT]`. */
export function replicationFactorCommand(): Command {
  return clusterCommand('replication-factor', 'show or change how many replicas each data group has')
    .argument('[count]', 'voters of each data group, 1 to 9', wholeNumber(1, 9))
    .option('--wait', 'wait until every group has that many, or say what is missing and exit with 1')
    .option('--yes', 'do not ask before lowering it to 1')
    .action(async (count: number | undefined, options: FactorOptions, command: Command) => {
      await withClient(options, async (client) => {
        const { replicationFactor: previous } = await replicationOf(client);
        const factor = count ?? previous;
        if (factor !== previous && !(await isWanted(factor, options))) return;
        const wait = options.wait === true;
        if (count !== undefined || wait) {
          const work = client.admin.setReplicationFactor(factor, {
            wait,
            signal: interruption(),
            ...givenTimeout(command),
          });
          await withProgress('moving replicas', work, async () => movesOf(await client.admin.statuses()).length);
        }
        const { movingGroups, problems } = await replicationOf(client);
        if (options.json === true) json({ replicationFactor: factor, previous, movingGroups, problems });
        else {
          line(factorText(factor, previous, movingGroups));
          for (const problem of problems) errorLine(problemText(problem));
        }
        if (wait && problems.length > 0) process.exitCode = 1;
      });
    });
}

async function replicationOf({ admin }: FlotillaClient): Promise<Replication> {
  const answers = await admin.statuses();
  const report = newestReport(answers) ?? answers.find((answer) => answer.reachable)?.report;
  if (report === undefined) throw answers.find((answer) => !answer.reachable)?.error ?? new Error('no server answers');
  const problems = clusterHealth(answers).problems.filter(({ kind }) => TOO_FEW_VOTERS.has(kind));
  return { replicationFactor: report.replicationFactor, movingGroups: report.moves?.length ?? 0, problems };
}

/** Warns about a factor that is rarely meant. A single copy needs a confirmation. */
async function isWanted(factor: number, options: FactorOptions): Promise<boolean> {
  if (factor % 2 === 0) {
    warn(`${factor} replicas survive no more failures than ${factor - 1}: a majority is ${factor / 2 + 1} of them`);
  }
  if (factor > 1) return true;
  warn('with one replica, a server that is down stops its groups, and a lost disk loses their data');
  return await confirmed('Delete all other replicas?', options);
}

function factorText(factor: number, previous: number, movingGroups: number): string {
  const text = `the replication factor is ${factor}${factor === previous ? '' : ` (it was ${previous})`}`;
  if (movingGroups === 0) return text;
  const groups = movingGroups === 1 ? '1 group is' : `${movingGroups} groups are`;
  return `${text}; ${groups} still moving. "flotilla replication-factor --wait" waits for that`;
}
