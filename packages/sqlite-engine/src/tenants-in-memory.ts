import { callOf, isReturned, settle } from '@flotilla/machine-format/internal';
import { checkTenantKey, PAGE_BYTES, type SizeLimit } from '@flotilla/tenants/internal';
import type { PlainConnection } from './connection/plain-connection.js';
import type { Migration } from './migrations/migration-files.js';
import { runCommand, runQuery, type TenantFunctions } from './running/tenant-calls.js';
import { TenantMigrations } from './running/tenant-migrations.js';
import { checkTenantNames, migratedInMemory } from './tenant-definition.js';

/** Runs a call when it is its turn. */
type InTurn = (call: () => unknown) => Promise<unknown>;

/** A database in memory for each tenant, for tests. Arguments and results are encoded as they are on a member. */
export class TenantsInMemory {
  readonly #functions: TenantFunctions;
  readonly #migrations: TenantMigrations;
  readonly #limit: SizeLimit;
  readonly #tenants = new Map<string, PlainConnection>();

  constructor(functions: TenantFunctions, migrations: readonly Migration[], tenantBytesMax: number) {
    this.#functions = functions;
    this.#migrations = new TenantMigrations(migrations);
    const pages = Math.floor(tenantBytesMax / PAGE_BYTES);
    this.#limit = { pages, quota: 'tenant', pagesAfterDelete: 2 * pages };
  }

  /** @throws {FlotillaError} InvalidArgument, InvalidConfig, LimitExceeded */
  of(given: string | undefined, inTurn: InTurn): object {
    const key = checkTenantKey(given);
    const { commands, queries } = this.#functions;
    checkTenantNames(this.#functions);
    const methodOf =
      (name: string) =>
      async (...args: unknown[]): Promise<unknown> => {
        const call = { key, caller: undefined, call: callOf(name, args) };
        return await inTurn(() => {
          const connection = this.#tenants.get(key) ?? migratedInMemory(this.#migrations, key);
          const isCommand = Object.hasOwn(commands, name);
          const outcome = isCommand
            ? runCommand(connection, commands, call, this.#limit)
            : runQuery(connection, queries, call);
          if (isCommand && isReturned(outcome)) this.#tenants.set(key, connection);
          else if (!this.#tenants.has(key)) connection.close();
          return settle(outcome);
        });
      };
    return Object.fromEntries(
      [...Object.keys(commands), ...Object.keys(queries)].map((name) => [name, methodOf(name)]),
    );
  }

  close(): void {
    for (const connection of this.#tenants.values()) connection.close();
    this.#tenants.clear();
  }
}
