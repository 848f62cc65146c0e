import { borrowLock, type Keyspace, type WriteOptions } from '@flotilla/client/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { withKeyspace } from '../cli/connection.js';
import type { KvOptions } from './kv-options.js';

const VARIABLE = 'FLOTILLA_LOCK';

/** Adds `--lock` to a command that writes. */
export function withLockOption(command: Command): Command {
  return command.option(
    '--lock',
    'under flotilla lock or elect: only if that lock is still held; otherwise exit with 3',
  );
}

/** Like `withKeyspace`, with the client's options for `--lock`. */
export async function withWriter<T>(
  options: KvOptions & { readonly lock?: boolean },
  work: (keyspace: Keyspace, underLock: Pick<WriteOptions, 'lock'>) => Promise<T>,
): Promise<T> {
  if (options.lock !== true) return await withKeyspace(options, (keyspace) => work(keyspace, {}));
  const text = process.env[VARIABLE];
  if (text === undefined) {
    throw invalidArgument('lock', `--lock works only in a command of flotilla lock or elect, which set ${VARIABLE}`);
  }
  return await withKeyspace(options, (keyspace, client) =>
    work(keyspace, { lock: borrowLock(client, text, VARIABLE) }),
  );
}
