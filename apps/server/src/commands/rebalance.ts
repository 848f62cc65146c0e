import type { RebalanceReport } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import { type Command, Option } from 'commander';
import { clusterCommand, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { untilEven } from '../moves/until-even.js';
import { json, line, printResult } from '../output/print.js';
import { type Cell, printTable } from '../output/table.js';

/** `flotilla rebalance`: moves replicas, or shows planned or recent moves. */
export function rebalanceCommand(): Command {
  return clusterCommand(
    'rebalance',
    'look now at how data and load are spread over the nodes, and move copies; they go on moving afterwards',
  )
    .option('--dry-run', 'only say what would move')
    .addOption(
      new Option(
        '--wait',
        'go on until no move could improve placement, or say what is in the way and exit with 1',
      ).conflicts('dryRun'),
    )
    .action(async (options: ConnectionOptions & { readonly dryRun?: true; readonly wait?: true }, command: Command) => {
      const { dryRun = false, timeoutMs } = options;
      const report = await withClient(options, async (client) =>
        options.wait === true
          ? await untilEven(client, givenTimeout(command))
          : await client.admin.rebalance({ dryRun, timeoutMs }),
      );
      printResult(options, report, textsOf(report));
      const isBlocked = options.wait === true && report.placement === 'blocked';
      if (report.outcome === 'failed' || isBlocked) process.exitCode = 1;
    })
    .addCommand(logCommand())
    .addCommand(pauseCommand('pause', 'start no new moves, splits or repairs, but let running ones finish'))
    .addCommand(pauseCommand('resume', 'end the pause of moves'));
}

function pauseCommand(name: 'pause' | 'resume', description: string): Command {
  return clusterCommand(name, description).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<ConnectionOptions & { readonly dryRun?: true; readonly wait?: true }>();
    const { dryRun, wait, timeoutMs } = options;
    // `rebalance` would take these flags, and the change would be made in spite of them.
    if (dryRun ?? wait) throw invalidArgument(name, `${name} takes neither --dry-run nor --wait`);
    const movesPaused = name === 'pause';
    await withClient(options, ({ admin }) =>
      movesPaused ? admin.pauseMoves({ timeoutMs }) : admin.resumeMoves({ timeoutMs }),
    );
    printResult(options, { movesPaused }, [
      movesPaused ? 'moves are paused: nothing is repaired until "flotilla rebalance resume"' : 'moves go on',
    ]);
  });
}

function logCommand(): Command {
  return clusterCommand('log', 'what the rebalancer did lately, and why it did nothing').action(
    async (_: unknown, command: Command) => {
      // `rebalance` has the same options, and takes them first.
      const options = command.optsWithGlobals<ConnectionOptions>();
      const { timeoutMs } = options;
      const reports = await withClient(options, ({ admin }) => admin.rebalanceLog({ timeoutMs }));
      if (options.json === true) json(reports);
      else if (reports.length === 0) line('nothing yet: the rebalancer looks every 30 seconds by default');
      else printTable(['TIME', 'WHAT', 'TIMES'], reports.flatMap(logRows));
    },
  );
}

const REASONS: Readonly<Record<string, string>> = {
  repair: 'the group lacks a living copy',
  removal: 'the node leaves the cluster',
  memory: 'the node is short of memory or disk space',
  spread: 'too many copies are in one failure domain',
  size: 'the nodes hold unequally many bytes of files',
  even: 'the nodes hold unequally many copies',
  load: 'the node has too much to write',
  cancelled: 'it has failed, or gives way to a repair',
};

/** Describes a sweep: one line per move, and why it moved no more. */
function textsOf({ outcome, remark, moves, split }: RebalanceReport): readonly string[] {
  if (split !== undefined) {
    const why = split.reason === 'size' ? 'it is too large' : 'it is too busy for one leader';
    return [`group ${split.group} ${outcome === 'planned' ? 'would be' : 'is'} split: ${why}`];
  }
  const verb = outcome === 'planned' ? 'would go' : 'goes';
  const ends = outcome === 'planned' ? 'would be cancelled' : 'is cancelled';
  const moved = moves.map(({ group, from, to, reason }) => {
    if (reason === 'cancelled') return `the move of group ${group} to node ${from} ${ends}: ${REASONS[reason]}`;
    const way = [...(from === undefined ? [] : [`from node ${from}`]), ...(to === 0 ? [] : [`to node ${to}`])].join(
      ' ',
    );
    const why = to === 0 && reason === 'repair' ? 'the node cannot serve it' : (REASONS[reason] ?? reason);
    return `a copy of group ${group} ${verb} ${way}: ${why}`;
  });
  if (remark === '') return moved;
  if (moves.length > 0) return [...moved, remark];
  return [outcome === 'failed' ? `failed: ${remark}` : `nothing moves: ${remark}`];
}

function logRows(report: RebalanceReport): Cell[][] {
  const at = new Date(report.at).toISOString();
  return textsOf(report).map((text) => [at, text, report.times]);
}
