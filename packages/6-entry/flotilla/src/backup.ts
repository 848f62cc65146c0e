import type { FlotillaClient } from '@flotilla/client';
import { type BackupOptions, backupStream, type BackupStream } from '@flotilla/client/internal/backup';
import { badArgument } from '@flotilla/errors/internal';
import { VERSION } from '@flotilla/node/internal';
import { writeTenants } from '@flotilla/tenants/internal';

/**
 * A backup of the whole cluster at one moment, as a stream of the file that `flotilla restore` reads.
 *
 * @param source - A client, a member or a server
 * @throws {FlotillaError} InvalidArgument. The stream fails with Timeout if a group has no quorum
 * @example
 * import { writeFile } from 'node:fs/promises';
 * import { backup } from 'flotilla';
 *
 * await writeFile('monday.backup', backup(db), { mode: 0o600, flush: true });
 */
export function backup(
  source: FlotillaClient | { client(signal?: AbortSignal): Promise<FlotillaClient> },
  options?: BackupOptions,
): BackupStream {
  const stream = streamOf(source, options);
  stream.summary.then(warnIfIncomplete, () => undefined);
  return stream;
}

/** The file is the only new copy of the other tenants, so the stream does not fail. But nobody may overlook this. */
function warnIfIncomplete({ tenants }: Awaited<BackupStream['summary']>): void {
  if (tenants === undefined || tenants.damaged.length === 0) return;
  const lacks = `lacks ${tenants.damaged.length} of the tenants, since no member had a good copy`;
  console.warn(`flotilla: this backup ${lacks}. Keep the earlier backups. summary.tenants.damaged has the keys`);
}

function streamOf(source: Parameters<typeof backup>[0], options: BackupOptions | undefined): BackupStream {
  const program = { software: VERSION, tenantsOf: writeTenants };
  if (typeof source === 'object' && source !== null) {
    // Not `instanceof`: the client may come from another copy of this package.
    if ('exportGroup' in source) return backupStream(async () => source, program, options);
    if (typeof source.client === 'function') return backupStream((signal) => source.client(signal), program, options);
  }
  throw badArgument('source', 'be a client, a member with typed machines, or a server', source);
}
