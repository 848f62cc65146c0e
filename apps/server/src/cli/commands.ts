import type { Command } from 'commander';

type Loader = (program: Command) => Promise<Command>;

/** All commands by name, in the order of the help. */
const LOADERS: ReadonlyMap<string, Loader> = new Map<string, Loader>([
  ['serve', async () => (await import('../commands/serve.js')).serveCommand()],
  ['dev', async () => (await import('../commands/dev.js')).devCommand()],
  ['kv', async () => (await import('../commands/kv.js')).kvCommand()],
  ['lock', async () => (await import('../commands/lock.js')).lockCommand()],
  ['locks', async () => (await import('../commands/locks.js')).locksCommand()],
  ['elect', async () => (await import('../commands/elect.js')).electCommand()],
  ['lease', async () => (await import('../commands/lease.js')).leaseCommand()],
  ['status', async () => (await import('../commands/status.js')).statusCommand()],
  ['top', async () => (await import('../commands/top.js')).topCommand()],
  ['health', async () => (await import('../commands/health.js')).healthCommand()],
  ['groups', async () => (await import('../commands/groups.js')).groupsCommand()],
  ['vshards', async () => (await import('../commands/vshards.js')).vshardsCommand()],
  ['locate', async () => (await import('../commands/locate.js')).locateCommand()],
  ['members', async () => (await import('../commands/members.js')).membersCommand()],
  ['transfer', async () => (await import('../commands/transfer.js')).transferCommand()],
  ['rebalance', async () => (await import('../commands/rebalance.js')).rebalanceCommand()],
  ['split', async () => (await import('../commands/split.js')).splitCommand()],
  ['migrate', async () => (await import('../commands/migrate.js')).migrateCommand()],
  ['replication-factor', async () => (await import('../commands/replication-factor.js')).replicationFactorCommand()],
  ['bench', async () => (await import('../commands/bench.js')).benchCommand()],
  ['cert', async () => (await import('../commands/cert.js')).certCommand()],
  ['backup', async () => (await import('../commands/backup.js')).backupCommand()],
  ['restore', async () => (await import('../commands/restore.js')).restoreCommand()],
  ['repair', async () => (await import('../commands/repair.js')).repairCommand()],
  ['recover', async () => (await import('../commands/recover.js')).recoverCommand()],
  ['completion', async (program) => (await import('../commands/completion.js')).completionCommand(program)],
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
  /^(?:serve|status|top|health|groups|vshards|locate|locks|cert|backup|restore|completion|kv (?:get|scan|watch)|(?:members|lease) list)(?: |$)/;

/** Whether a command line may send a change to a cluster, so that the outcome of an error may be unknown. */
export function sendsChanges(args: readonly string[]): boolean {
  return !SENDS_NO_CHANGE.test(args.slice(0, 2).join(' '));
}
