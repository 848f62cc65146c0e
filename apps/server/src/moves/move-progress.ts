import { callerOf, type FlotillaClient, groupsOf, type NodeAnswer } from '@flotilla/client/internal';
import { reportsOf, splitStepText, splitsUnderWay } from '@flotilla/node/internal/health';
import type { MigrationReport, SplitReport } from '@flotilla/protocol/internal';
import type { Command } from 'commander';
import { type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { withProgressText } from '../output/progress.js';
import { movesOf } from './moves.js';

/** Splits a group, and shows how far that is. @param vshards None for half of them */
export function splitWithProgress(
  { admin }: FlotillaClient,
  group: number,
  vshards: readonly number[],
  command: Command,
): Promise<SplitReport> {
  const options = { ...timeoutOf(command), ...(vshards.length > 0 && { vshards }) };
  return shown(admin, command, callerOf(admin).call('split', { group }, options), (answers) =>
    splitText(answers, group),
  );
}

/** Migrates a vShard, and shows how far that is. */
export function migrateWithProgress(
  { admin, layout }: FlotillaClient,
  vshard: number,
  node: number,
  command: Command,
): Promise<MigrationReport> {
  const work = callerOf(admin).call('migrate', { vshard, node }, timeoutOf(command));
  const group = layout.vshards[vshard] as number;
  return shown(admin, command, work, (answers) => splitText(answers, group) ?? moveText(answers, node));
}

/** A copy takes as long as its data needs. A timeout would give it up, and each repetition would begin anew. */
function timeoutOf(command: Command): { readonly timeoutMs: number } {
  return { timeoutMs: Infinity, ...givenTimeout(command) };
}

function shown<T>(
  admin: FlotillaClient['admin'],
  command: Command,
  work: Promise<T>,
  textOf: (answers: readonly NodeAnswer[]) => string | undefined,
): Promise<T> {
  // With --json, standard error carries only the error object.
  if (command.opts<ConnectionOptions>().json === true) return work;
  return withProgressText(work, async () => textOf(await admin.statuses()));
}

function splitText(answers: readonly NodeAnswer[], group: number): string | undefined {
  const split = splitsUnderWay(reportsOf(answers)).find((each) => each.group === group);
  return split && `splitting group ${group}: ${splitStepText(split)}`;
}

/** The group of a migration has a single vShard. It moves to the node, unless the rebalancer moves it first. */
function moveText(answers: readonly NodeAnswer[], node: number): string | undefined {
  const single = new Set(groupsOf(answers).flatMap(({ group, vshardCount }) => (vshardCount === 1 ? group : [])));
  const moves = movesOf(answers).filter(({ group }) => single.has(group));
  const move = moves.find(({ to }) => to.includes(node)) ?? moves[0];
  return move && `moving group ${move.group}: ${move.phase}`;
}
