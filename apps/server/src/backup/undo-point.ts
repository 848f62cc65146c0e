// A restore loses the writes since its backup. So commands take a point first, to which the operator can return.
import type { FlotillaClient, TakenPoint } from '@flotilla/client';
import { aborted, isFlotillaError, reasonOf } from '@flotilla/errors/internal';
import { hasAutomaticBackups, takeUndoPoint } from '@flotilla/node/internal/server';
import type { ConnectionOptions } from '../cli/command-options.js';
import { SHORT_WAIT_MS } from '../cli/connection.js';
import { connectionWords } from '../cli/connection-words.js';
import { confirmed, errorLine, warn } from '../output/print.js';
import { shellWords } from '../output/shell-words.js';

/** The options of a command that `withUndoOption` has changed. */
export interface UndoOptions extends ConnectionOptions {
  readonly point: boolean;
  readonly yes?: boolean;
}

/** How a restore can be undone. */
export interface Undo {
  /** Undefined if no point was taken. */
  readonly point: TakenPoint | undefined;
  /** Why the automatic backups took no point. */
  readonly failure?: string;
}

/**
 * Takes a point, if the cluster has automatic backups. If that fails, it warns, and asks whether to go on. Resolves to
 * undefined if the operator does not agree.
 */
export async function prepareUndo(
  client: FlotillaClient,
  options: UndoOptions,
  signal: AbortSignal,
): Promise<Undo | undefined> {
  if (!options.point || !(await hasAutomaticBackups(client))) return { point: undefined };
  const notice = setTimeout(() => {
    if (options.json !== true) errorLine('flotilla: waiting for a point to return to; --no-point goes on without one');
  }, SHORT_WAIT_MS);
  let failure: string;
  try {
    return { point: await takeUndoPoint(client, signal) };
  } catch (error) {
    if (signal.aborted) throw aborted('nothing was restored', { outcome: 'definite' });
    if (!isFlotillaError(error)) throw error;
    failure = reasonOf(error);
  } finally {
    clearTimeout(notice);
  }
  warn(`no point could be taken, so this restore cannot be undone to the present moment: ${failure}`);
  return (await confirmed('Restore without a point?', options)) ? { point: undefined, failure } : undefined;
}

/**
 * The command that returns to a point; undefined without a point.
 *
 * @param wordsFor Gives the subcommand and its arguments, for the folder or the bucket of the backups
 */
export function undoCommand(
  { point }: Undo,
  options: ConnectionOptions,
  wordsFor: (to: string) => readonly string[],
): string | undefined {
  if (point === undefined) return undefined;
  const flags = ['--at', point.time, '--cluster', point.cluster, ...connectionWords(options)];
  const words = wordsFor(point.to);
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return shellWords(['flotilla', ...words.toSpliced(end, 0, ...flags)]);
}

/** The line for the command of `undoCommand`. */
export function undoLines(command: string | undefined): string[] {
  return command === undefined ? [] : [`To undo it: ${command}`];
}

/** The field `undo` of `--json`; nothing if the cluster has no automatic backups, or with `--no-point`. */
export function undoJson({ point, failure }: Undo, command: string | undefined): { readonly undo?: object } {
  if (point !== undefined) return { undo: { ...point, command } };
  return failure === undefined ? {} : { undo: { failure } };
}

/** Runs the writes of a restore. If they fail after a part, it prints the command of `undoCommand`. */
export async function withUndoNotice<T>(command: string | undefined, writes: () => Promise<T>): Promise<T> {
  try {
    return await writes();
  } catch (error) {
    if (isFlotillaError(error) && error.outcome === 'unknown') for (const text of undoLines(command)) errorLine(text);
    throw error;
  }
}
