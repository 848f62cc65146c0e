// The flags of the commands that read backups. Declaring them must not load the server.
import { BACKUP_VARIABLES } from '@flotilla/node/internal';
import type { Command } from 'commander';

export const PLACE_HELP = 'the folder or the URL of automatic backups';
export const SECRETS_HELP: string = `
The keys of a bucket are read from ${BACKUP_VARIABLES.accessKeyId} and ${BACKUP_VARIABLES.secretAccessKey},
and if needed from ${BACKUP_VARIABLES.sessionToken} and ${BACKUP_VARIABLES.region}.
Encrypted backups need ${BACKUP_VARIABLES.encryptionKey}.`;

export function withPointOptions(command: Command): Command {
  return command
    .option('--at <time>', 'take the last point up to this time, such as 2027-01-03T14:04Z, 14:04 or "10 minutes ago"')
    .option('--cluster <id>', 'the cluster whose point to take, if several have written there')
    .addHelpText('after', SECRETS_HELP);
}

export function withUndoOption(command: Command): Command {
  return command.option('--no-point', 'do not take a point of the automatic backups first; it cannot be undone then');
}
