import { PATH_HOST, type PathHost, VERSION } from '@flotilla/node/internal';
import { Command, CommanderError } from 'commander';
import { normalizeValues } from './cli/flag-values.js';
import { separateCommand } from './cli/trailing-command.js';
import { ExitCode } from './errors/exit-code.js';
import { reportError } from './errors/report-error.js';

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
  exitOnClosedPipe(args[0]);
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

/** Reads the raw arguments, because parsing them may fail. */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return args.slice(0, end === -1 ? args.length : end).includes('--json');
}

/** Wrong usage throws an error that names the nearest right word, instead of printing it and ending the process. */
function strict(command: Command, host: PathHost): void {
  normalizeValues(command, host);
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

/** The full name of a command, without "flotilla". */
function pathOf(command: Command): string {
  return command.parent === null ? '' : `${pathOf(command.parent)} ${command.name()}`.trim();
}

type Loader = (program: Command) => Promise<Command>;

/** All commands by name, in the order of the help. */
const LOADERS: ReadonlyMap<string, Loader> = new Map<string, Loader>([
  ['serve', async () => (await import('./commands/serve.js')).serveCommand()],
  ['dev', async () => (await import('./commands/dev.js')).devCommand()],
  ['kv', async () => (await import('./commands/kv.js')).kvCommand()],
  ['keyspace', async () => (await import('./commands/keyspace.js')).keyspaceGroupCommand()],
  ['machine', async () => (await import('./commands/machine.js')).machineCommand()],
  ['tenant', async () => (await import('./commands/tenant.js')).tenantCommand()],
  ['release', async () => (await import('./commands/release.js')).releaseCommand()],
  ['lock', async () => (await import('./commands/lock.js')).lockCommand()],
  ['locks', async () => (await import('./commands/locks.js')).locksCommand()],
  ['elect', async () => (await import('./commands/elect.js')).electCommand()],
  ['lease', async () => (await import('./commands/lease.js')).leaseCommand()],
  ['status', async () => (await import('./commands/status.js')).statusCommand()],
  ['top', async () => (await import('./commands/top.js')).topCommand()],
  ['health', async () => (await import('./commands/health.js')).healthCommand()],
  ['erase', async () => (await import('./commands/erase.js')).eraseCommand()],
  ['may-stop', async () => (await import('./commands/may-stop.js')).mayStopCommand()],
  ['groups', async () => (await import('./commands/groups.js')).groupsCommand()],
  ['vshards', async () => (await import('./commands/vshards.js')).vshardsCommand()],
  ['locate', async () => (await import('./commands/locate.js')).locateCommand()],
  ['members', async () => (await import('./commands/members.js')).membersCommand()],
  ['transfer', async () => (await import('./commands/manual-moves.js')).transferCommand()],
  ['rebalance', async () => (await import('./commands/rebalance.js')).rebalanceCommand()],
  ['split', async () => (await import('./commands/manual-moves.js')).splitCommand()],
  ['migrate', async () => (await import('./commands/manual-moves.js')).migrateCommand()],
  ['replication-factor', async () => (await import('./commands/replication-factor.js')).replicationFactorCommand()],
  ['bench', async () => (await import('./commands/bench.js')).benchCommand()],
  ['cert', async () => (await import('./commands/cert.js')).certCommand()],
  ['token', async () => (await import('./commands/token.js')).tokenCommand()],
  ['backup', async () => (await import('./commands/backup.js')).backupCommand()],
  ['restore', async () => (await import('./commands/restore.js')).restoreCommand()],
  ['repair', async () => (await import('./commands/repair.js')).repairCommand()],
  ['recover', async () => (await import('./commands/recover.js')).recoverCommand()],
  ['convert', async () => (await import('./commands/convert.js')).convertCommand()],
  ['completion', async (program) => (await import('./commands/completion.js')).completionCommand(program)],
]);

/**
 * Loads the command that the first word of a command line names, as loading takes most of the time of a short command.
 * Help, suggestions and completion need all commands.
 */
export async function commandsFor(word: string | undefined, program: Command): Promise<readonly Command[]> {
  const named = word === undefined || word === 'completion' ? undefined : LOADERS.get(word);
  const loaders = named === undefined ? [...LOADERS.values()] : [named];
  return await Promise.all(loaders.map(async (load) => await load(program)));
}

/** Commands that only read from a cluster, or that work on local files. */
const SENDS_NO_CHANGE =
  /^(?:serve|status|top|health|may-stop|groups|vshards|locate|locks|machine(?! restore$)|tenant (?:list|query|show|copy-to)|cert(?! revoke$)|token create|backup|restore|convert|completion|kv (?:get|ttl|scan|watch|export)|(?:members|lease|keyspace) list)(?: |$)/;

/** Whether a command line may send a change to a cluster, so that the outcome of an error may be unknown. */
export function sendsChanges(args: readonly string[]): boolean {
  return !SENDS_NO_CHANGE.test(args.slice(0, 2).join(' '));
}

/** These commands serve clients, so they keep running when their output is closed. */
const IGNORES_CLOSED_PIPE: ReadonlySet<string> = new Set(['dev', 'serve']);

/**
 * Ends a command silently when its standard output is closed, as in `flotilla kv scan | head`. Any other
 * failure, such as a full disk, is an error.
 *
 * @param command name of the command that runs
 */
function exitOnClosedPipe(command: string | undefined): void {
  const isIgnored = command !== undefined && IGNORES_CLOSED_PIPE.has(command);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (isIgnored) return;
    // The exit code is that of what was done so far.
    if (error.code === 'EPIPE') process.exit();
    process.stderr.write(`flotilla: standard output: ${error.message}\n`);
    process.exit(ExitCode.failure);
  });
  // A closed standard error does not affect the result.
  process.stderr.on('error', () => undefined);
}
