import { type Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { keyspaceCommand, type KeyspaceOptions } from '../cli/command-options.js';
import { wholeNumber } from '../cli/flag-values.js';
import { parseNumber, unitOf } from '../config/units.js';
import { ExitCode } from '../errors/exit-code.js';

/** The longest time that a timer takes, in ms. */
const WAIT_MAX_MS = 2_147_483_647;

/** Options of commands that run another command while they hold something. */
export interface HoldOptions extends KeyspaceOptions {
  readonly ttlMs: number;
  readonly try?: boolean;
  readonly waitMs?: number;
  /** `--wait`, in ms. */
  readonly wait?: number;
  /** `--once-per`, in ms. */
  readonly oncePer?: number;
  readonly command?: string;
  readonly close?: boolean;
  readonly conflictExitCode: number;
  readonly lostExitCode: number;
  readonly unavailableExitCode?: number;
}

/** A command with the arguments `NAME COMMAND` and {@link HoldOptions}. Short options are those of flock(1). */
export function holdCommand(name: string, description: string): Command {
  const command = keyspaceCommand(name, description);
  const exitCode = wholeNumber(0, 255);
  const wait = seconds(0, Math.floor(WAIT_MAX_MS / 1_000));
  return command
    .argument('<name>')
    .argument('[command...]', 'a program and its arguments')
    .addOption(ttlOption())
    .option('-c, --command <string>', 'run this with $SHELL -c')
    .option('-n, --try', 'do not wait if another one holds it')
    .addOption(new Option('--nb, --nonblock').hideHelp().implies({ try: true }))
    .option('-w, --wait <seconds>', 'how long to wait for it (default: as long as it takes)', wait)
    .addOption(new Option('--timeout <seconds>').hideHelp().argParser(wait))
    .on('option:timeout', () => command.setOptionValue('wait', command.getOptionValue('timeout')))
    .addOption(new Option('--wait-ms <ms>', 'the same in ms').argParser(wholeNumber(1, WAIT_MAX_MS)).conflicts('wait'))
    .option('-o, --close', 'release it when the command ends, and leave its background processes running')
    .option('-E, --conflict-exit-code <code>', 'exit code if another one holds it', exitCode, ExitCode.unavailable)
    .option('--lost-exit-code <code>', 'exit code if it was lost', exitCode, ExitCode.unavailable)
    .option('--unavailable-exit-code <code>', 'exit code if the cluster does not answer (default: 4 or 5)', exitCode);
}

/** The program to run and its arguments; empty if there is none. @throws {CommanderError} */
export function commandOf(words: readonly string[], { command, oncePer }: HoldOptions): readonly string[] {
  if (command !== undefined && words.length > 0) throw usage(`-c takes the whole command, but "${words[0]}" follows`);
  if ((command ?? words[0])?.trim() === '') throw usage('the command is empty');
  if (command === undefined && words.length === 0 && oncePer !== undefined) throw usage('--once-per needs a command');
  if (command === undefined) return words;
  if (process.platform === 'win32') return [process.env['ComSpec'] ?? 'cmd.exe', '/d', '/c', command];
  return [process.env['SHELL'] || '/bin/sh', '-c', command];
}

export function usage(message: string): CommanderError {
  return new CommanderError(ExitCode.usage, 'flotilla.command', message);
}

/** Reads seconds, such as `0.5`, or a duration, such as `1m`. Gives ms. */
export function seconds(least: number, most: number): (text: string) => number {
  return (text) => {
    const number = parseNumber(text, unitOf('seconds'));
    if (number >= least && number <= most) return Math.ceil(number * 1_000);
    throw new InvalidArgumentError(`It must be ${least} to ${most} seconds, or a duration such as 1m.`);
  };
}

/** `--ttl-ms`. */
export function ttlOption(): Option {
  return new Option('--ttl-ms <ms>', 'until others take over if this process dies or is cut off')
    .argParser(wholeNumber(1_000, 31_536_000_000))
    .default(10_000);
}
