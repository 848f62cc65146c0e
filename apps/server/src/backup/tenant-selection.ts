// Which tenants a restore is for.
import type { FlotillaClient } from '@flotilla/client';
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import { openError } from '@flotilla/node/internal';
import { readTextFile } from '@flotilla/storage-node/internal';
import { checkTenantKey } from '@flotilla/tenants/internal';
import { isInVshards, vshardsOfGroups } from '../commands/tenant-options.js';
import { NotFound } from '../errors/exit-code.js';
import { marksOfRuns, type UnfinishedRestore } from './restore-journal.js';

export interface SelectionOptions {
  readonly keysFrom?: string;
  readonly group?: readonly number[];
  readonly all?: boolean;
  readonly restoredBy?: string;
}

export interface TenantSelection {
  /** The qualified keys, if they were listed. */
  readonly listed: ReadonlySet<string> | undefined;
  /** For a qualified key of the same database. */
  readonly includes: (key: string) => boolean;
  /** Those of the groups, if groups were named. */
  readonly vshards?: readonly number[];
  /** The same for each spelling of one selection. */
  readonly identity: unknown;
}

/** @throws {FlotillaError} InvalidArgument unless exactly one kind of selection is given */
export async function selectionOf(
  client: FlotillaClient,
  database: string,
  keys: readonly string[],
  { keysFrom, group: groups, all, restoredBy }: SelectionOptions,
): Promise<TenantSelection> {
  if ([keys[0], keysFrom, groups, all, restoredBy].filter((each) => each !== undefined).length !== 1)
    throw invalidArgument('key', 'choose the tenants in one way: by their keys, --keys-from, --group or --all');
  if (all === true) return { listed: undefined, includes: () => true, identity: 'all' };
  if (restoredBy !== undefined) {
    const marks = await marksOfRuns(client, database, [restoredBy]);
    if (marks.size === 0)
      throw new NotFound(
        'that run has replaced no tenant, or later ones have replaced them again, or it is older than 7 days',
      );
    return { listed: undefined, includes: (key) => marks.get(key) !== undefined, identity: { restoredBy } };
  }
  if (groups !== undefined) {
    const vshards = vshardsOfGroups(client, groups);
    return {
      listed: undefined,
      includes: isInVshards(vshards),
      vshards,
      identity: [...new Set(groups)].toSorted((one, other) => one - other),
    };
  }
  const given = keysFrom === undefined ? keys : await keysIn(keysFrom);
  const listed = new Set(given.map((key) => checkTenantKey(key, database)));
  return { listed, includes: (key) => listed.has(key), identity: [...listed].toSorted() };
}

/** A group may have been split since the first run of a restore. Its tenants of that time are still meant. */
export function continuedSelection(
  selection: TenantSelection,
  earlier: UnfinishedRestore | undefined,
): TenantSelection {
  const vshards = earlier?.vshards;
  return vshards === undefined ? selection : { ...selection, includes: isInVshards(vshards), vshards };
}

/** A line of `tenant list` begins with the key and a tab. The tenant without a key has nothing before the tab. */
async function keysIn(path: string): Promise<(string | undefined)[]> {
  const text = await readTextFile(path).catch((error: unknown) => {
    throw isFlotillaError(error) ? error : openError('read', path, error);
  });
  const lines = text.split(/\r\n?|\n/).filter((line) => line.trim() !== '');
  if (lines.length === 0) throw invalidArgument('keysFrom', `${path} has no keys. Write one key into each line`);
  return lines.map((line) => line.split('\t')[0] || undefined);
}
