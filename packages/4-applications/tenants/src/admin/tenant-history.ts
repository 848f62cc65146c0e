// Which migrations a tenant has run. Asking migrates nothing.
import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { callOf } from '@flotilla/machine-format/internal';
import { sendAdminRequest } from './admin-requests.js';

/** The name of the query. A runner has it beside the program's. */
export const READ_HISTORY = 'flotilla: read history';

export interface RunMigration {
  readonly id: string;
  /** The name of its file; empty for one of a list. */
  readonly name: string;
  /** See `excerptOf`. */
  readonly sql: string;
}

/** In the order in which they ran. Rejects with InvalidArgument if the tenant does not exist. */
export async function historyOfTenant(
  parts: CallerParts,
  key: string,
  options: InstanceOptions,
): Promise<RunMigration[]> {
  return (await sendAdminRequest(parts, 'query', key, callOf(READ_HISTORY, []), options)) as RunMigration[];
}
