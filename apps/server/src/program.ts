import { PATH_HOST, type PathHost, VERSION } from '@flotilla/node/internal';
import { Command, CommanderError } from 'commander';
import { commandsFor, sendsChanges } from './cli/commands.js';
import { readValuesAlike } from './cli/flag-values.js';
import { separateCommand } from './cli/trailing-command.js';
import { ExitCode } from './errors/exit-code.js';
import { reportError } from './errors/report-error.js';
import { endWithTheReader } from './output/closed-pipes.js';

/** Runs the flotilla command with its arguments; resolves with the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const program = new Command('flotilla')
    .description('Multi-Raft: many replicated state machines, one cluster')
    .version(VERSION)
    .addHelpText(
      'after',
      '\nExit codes: 0 ok, 1 failure, 2 usage, 3 not found, 4 unavailable, 5 outcome unknown, 6 refused, 7 storage.',
    );
  for (const command of await commandsFor(args[0], program)) program.addCommand(command);
  const words = separateCommand(args, program);
  // With --json, a command that fails prints one JSON object on standard error and nothing else.
  const heldWarnings: string[] = [];
  strict(program, wantsJson(words) ? { ...PATH_HOST, warn: (message) => void heldWarnings.push(message) } : PATH_HOST);
  // The commands set it; nothing else does.
  process.exitCode = ExitCode.ok;
  endWithTheReader(args[0]);
  try {
    await program.parseAsync([...words], { from: 'user' });
    for (const message of heldWarnings) PATH_HOST.warn(message);
    return Number(process.exitCode);
  } catch (error) {
    return reportError(
      error,
      (text) => void process.stderr.write(text),
      wantsJson(words) ? 'json' : 'text',
      sendsChanges(args),
    );
  }
}

/** Asked of the words themselves, since they may be wrong otherwise. */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return args.slice(0, end === -1 ? args.length : end).includes('--json');
}

/** Wrong usage throws an error that names the nearest right word, instead of printing it and ending the process. */
function strict(command: Command, host: PathHost): void {
  readValuesAlike(command, host);
  command
    .exitOverride((error) => {
      throw withDashHint(command, error);
    })
    // The help has no colours. Commander would read variables to decide, for which Deno needs a permission.
    .configureOutput({ outputError: () => undefined, getOutHasColors: () => false, getErrHasColors: () => false })
    .showSuggestionAfterError(true)
    .allowExcessArguments(false);
  for (const child of command.commands) strict(child, host);
}

/** A key or a value that begins with a dash is taken for an option. */
function withDashHint(command: Command, error: CommanderError): CommanderError {
  if (error.code !== 'commander.unknownOption' || command.registeredArguments.length === 0) return error;
  const usage = command.registeredArguments.map((argument) => argument.name().toUpperCase()).join(' ');
  const hint = `An argument that begins with a dash goes after -- like this: flotilla ${pathOf(command)} [options] -- ${usage}`;
  return new CommanderError(error.exitCode, error.code, `${error.message}\n  ${hint}`);
}

/** Its words behind "flotilla". */
function pathOf(command: Command): string {
  return command.parent === null ? '' : `${pathOf(command.parent)} ${command.name()}`.trim();
}
