// An operator's look at the tables of a tenant. It needs none of the program's queries, and migrates nothing.
import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { callOf } from '@flotilla/machine-format/internal';
import { sendAdminRequest } from './admin-requests.js';

/** The name of the query. A runner has it beside the program's. */
export const READ_ROWS = 'flotilla: read rows';

export interface RowsQuestion {
  /** Default: the first by name. */
  readonly table?: string | undefined;
  /** How many rows to skip. */
  readonly offset: number;
  readonly limit: number;
}

export interface TenantRows {
  /** All tables, by name. */
  readonly tables: readonly string[];
  /** Null if the tenant has none. */
  readonly table: string | null;
  readonly columns: readonly string[];
  /** Each cell is text or null. A blob is an SQL literal, and a long value is cut, and ends with an ellipsis. */
  readonly rows: readonly (readonly (string | null)[])[];
  readonly hasMore: boolean;
}

/** Rejects with InvalidArgument if the tenant or the table does not exist. */
export async function rowsOfTenant(
  parts: CallerParts,
  key: string,
  question: RowsQuestion,
  options: InstanceOptions,
): Promise<TenantRows> {
  return (await sendAdminRequest(parts, 'query', key, callOf(READ_ROWS, [question]), options)) as TenantRows;
}
