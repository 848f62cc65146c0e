// Finds tenants by the migrations that they have run.
import type { FlotillaClient } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import { checkTenantKey, historyOfTenant, type TenantFacts } from '@flotilla/tenants/internal';
import { InvalidArgumentError } from 'commander';

/** Each question opens a tenant on its leader, so only so many are asked at a time. */
const AT_ONCE = 8;

/** Parses the value of a flag. */
export function migrationId(text: string): string {
  if (/^[0-9a-f]{12}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError('An id has 12 hexadecimal digits; see flotilla tenant show KEY --migrations.');
}

/** Those of the tenants that have run a migration. One that is removed meanwhile is left out. */
export async function havingRun(
  client: FlotillaClient,
  database: string,
  tenants: readonly TenantFacts[],
  id: string,
): Promise<TenantFacts[]> {
  const hasRun = async ({ key }: TenantFacts): Promise<boolean> => {
    try {
      const history = await historyOfTenant(callerPartsOf(client), checkTenantKey(key ?? undefined, database), {});
      return history.some((ran) => ran.id === id);
    } catch (error) {
      if (isFlotillaError(error, 'InvalidArgument') && error.details.argument === 'key') return false;
      throw error;
    }
  };
  const answers: boolean[] = [];
  for (let at = 0; at < tenants.length; at += AT_ONCE)
    answers.push(...(await Promise.all(tenants.slice(at, at + AT_ONCE).map(hasRun))));
  return tenants.filter((_, at) => answers[at]);
}
