import { DATABASE } from '@flotilla/machine/internal';
import type { TenantRunner } from './leader/runner.js';

export const TENANT_BYTES_DEFAULT: number = 4 * 2 ** 30;

/** What the result of `defineDatabase` gives a member. Only it knows SQLite, so other programs need not load that. */
export interface DatabaseSource {
  readonly tenantBytesMax: number;
  /** The options of these names. `module` is a URL. */
  readonly release: string | undefined;
  readonly module: string | undefined;
  /** Reads and checks the migrations. Rejects with InvalidArgument or InvalidConfig. */
  load(): Promise<RunnerFactory>;
}

/**
 * @param scratch An empty folder of its own, on the disk of the tenants
 * @param share Its part of the threads and the open files of the member, above 0 and at most 1
 */
export type RunnerFactory = (scratch: string, share: number) => TenantRunner & { start(): Promise<void>; stop(): void };

/** Undefined for a typed machine. */
export function sourceOfDatabase(machine: object): DatabaseSource | undefined {
  return (machine as { readonly [DATABASE]?: DatabaseSource })[DATABASE];
}
