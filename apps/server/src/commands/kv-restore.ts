import type { Command } from 'commander';
import { PLACE_HELP, withPointOptions, withUndoOption } from '../backup/restore-flags.js';
import { keyCommand } from './kv-options.js';
import type { RestoreOptions } from './kv-restore-action.js';

/** `flotilla kv restore BACKUP --prefix PREFIX`: takes some keys of a running cluster back to a backup. */
export function kvRestoreCommand(): Command {
  return withUndoOption(withPointOptions(keyCommand('restore', 'make the keys with a prefix as they are in a backup')))
    .argument('<backup>', `a file of flotilla backup, or ${PLACE_HELP}`)
    .requiredOption('--prefix <prefix>', 'the keys to restore; "" means all keys of the keyspace')
    .option('--only-missing', 'only bring back deleted keys: replace none, and delete none')
    .option('--yes', 'do it; without it, ask')
    .action(
      async (location: string, options: RestoreOptions) =>
        await (await import('./kv-restore-action.js')).restore(location, options),
    );
}
