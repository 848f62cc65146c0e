// Timers are not in a tenant's file. After `copyFrom`, its rows may therefore wait for timers that it does not have.
import type { Keyspace } from '@flotilla/client';
import { decodeHead, TIMER_PREFIX, WORK_SUFFIX } from '@flotilla/machine-format/internal';
import type { Release } from '../deploys/release.js';
import { tenantName } from '../format/tenant-errors.js';
import { headOfTenant } from '../format/tenant-record.js';

const ADVICE = 'It keeps the timers that it had just before. Run a command that sets those which its rows need';

/** Whether the text of a release's functions shows that. */
export function setsTimers({ functions }: Release): boolean {
  return functions.some(({ words }) => words.includes('schedule'));
}

/**
 * Call it before a tenant is replaced. Resolves to a warning if timers may be missing afterwards.
 *
 * @param source The ids of its timers in a backup; for a SQLite file, whether its database is known to set any
 */
export async function timerWarning(
  client: Keyspace,
  key: string,
  source: readonly string[] | boolean,
): Promise<string | undefined> {
  const head = headOfTenant(key);
  if (typeof source === 'boolean') {
    const work = source ? undefined : await client.get(head + WORK_SUFFIX);
    const mayNeedAny = source || (work !== undefined && decodeHead(work.value, 0).timersSet > 0);
    return mayNeedAny ? `a SQLite file has no timers, so ${tenantName(key)} may lack some. ${ADVICE}` : undefined;
  }
  const [missing, prefix] = [new Set(source), head + TIMER_PREFIX];
  if (missing.size > 0)
    for await (const pair of client.scan({ prefix }, { keysOnly: true }))
      missing.delete(pair.keyText().slice(prefix.length));
  return missing.size === 0
    ? undefined
    : `${tenantName(key)} lacks ${missing.size} of the ${source.length} timers that it had in the backup. ${ADVICE}`;
}
