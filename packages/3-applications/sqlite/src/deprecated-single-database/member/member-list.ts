import { check, invalidConfig, LIST, TEXT } from '@flotilla/errors/internal';
import type { SqlFunctions, SqliteOptions, SqliteSeedOptions } from '../../sqlite-api.js';

type Listed = SqliteOptions<SqlFunctions, SqlFunctions>;
type Seeded = SqliteSeedOptions<SqlFunctions, SqlFunctions>;

/**
 * Turns `listen` and `seeds` into `id` and `members`. The seeds are numbered in sorted order, so all agree on the ids.
 */
export function withMemberList(options: Listed | Seeded): Listed {
  if (!('listen' in options || 'seeds' in options)) return options;
  const { listen, seeds = listen, ...rest } = options as Seeded;
  const clash = ['id', 'members', 'join'].find((name) => name in rest);
  if (clash !== undefined) throw invalidConfig(clash, 'give either id and members, or listen and seeds');
  check('listen', listen, TEXT);
  const listed = typeof seeds === 'string' ? [seeds] : seeds;
  check('seeds', listed, LIST);
  const addresses = [...new Set(listed)].toSorted();
  if (!addresses.includes(listen)) throw invalidConfig('seeds', `must list all members, also this one: ${listen}`);
  const members = new Map(addresses.map((address, at) => [at + 1, address]));
  return { ...rest, id: addresses.indexOf(listen) + 1, members };
}
