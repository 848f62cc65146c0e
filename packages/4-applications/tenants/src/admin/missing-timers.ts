// Timers are not in a tenant's file. After a `copyFrom` that brings none, its rows may wait for timers in vain.
import type { BasicCalls } from '@flotilla/client/internal';
import { decodeHead, WORK_SUFFIX } from '@flotilla/machine-format/internal';
import type { Release } from '@flotilla/machine/internal';
import { tenantName } from '../format/tenant-errors.js';
import { headOfTenant } from '../format/tenant-record.js';

const ADVICE = 'It keeps the timers that it had just before. Run a command that sets those which its rows need';

/** Whether the text of a release's functions shows that. */
export function setsTimers({ functions }: Release): boolean {
  return functions.some(({ words }) => words.includes('schedule'));
}

/**
 * Call it before a tenant's file is replaced. Resolves to a warning if timers may be missing afterwards.
 *
 * @param needsTimers Whether the new rows are known to need any
 */
export async function timerWarning(client: BasicCalls, key: string, needsTimers: boolean): Promise<string | undefined> {
  const work = needsTimers ? undefined : await client.get(headOfTenant(key) + WORK_SUFFIX);
  const mayNeedAny = needsTimers || (work !== undefined && decodeHead(work.value, 0).timersSet > 0);
  return mayNeedAny ? `a SQLite file has no timers, so ${tenantName(key)} may lack some. ${ADVICE}` : undefined;
}
