import { ActionRecorder } from '@flotilla/machine/internal';
import { callOf, isEqual, isRefusal, isReturned, settle } from '@flotilla/machine-format/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { checkTenantKey, PAGE_BYTES, RECURSION_MS, type SizeLimit } from '@flotilla/tenants/internal';
import { type InstanceKey, keyInArguments } from '@flotilla/protocol/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import type { CommandOptions } from '@flotilla/machine';
import type { PlainConnection } from './connection/plain-connection.js';
import type { Migration } from './schema-changes/migration-files.js';
import { migratedInMemory } from './running/empty-database.js';
import {
  outcomeWhenFull,
  runCommand,
  runQuery,
  type TenantCall,
  type TenantFunctions,
} from './running/tenant-calls.js';
import { isFull } from './running/size-limit.js';
import { TenantMigrations } from './running/tenant-migrations.js';
import { checkTenantNames } from './tenant-definition.js';
import { checkMigrationTexts } from './schema-changes/migration-texts.js';

/** Runs a call when it is its turn. */
type InTurn = (call: () => unknown) => Promise<unknown>;

/**
 * A database in memory for each tenant, for tests. Arguments and results are encoded as they are on a member. Timers,
 * effects and messages are checked, and never run.
 */
export class TenantsInMemory {
  readonly #functions: TenantFunctions;
  readonly #migrations: TenantMigrations;
  readonly #limit: SizeLimit;
  readonly #effects: readonly string[];
  #timersSet = 0;
  /** The ids of each tenant's timers and effects. They never run, so they wait until they are cancelled. */
  readonly #waiting = new Map<string, Map<string, boolean>>();
  /** By `idempotencyKey`. */
  readonly #firstCalls = new Map<string, { readonly call: readonly unknown[]; readonly outcome: Uint8Array }>();
  readonly #tenants = new Map<string, PlainConnection>();

  constructor(
    functions: TenantFunctions & { readonly effects?: object | undefined },
    migrations: readonly Migration[],
    tenantBytesMax: number,
  ) {
    this.#functions = functions;
    this.#effects = Object.keys(functions.effects ?? {});
    this.#migrations = new TenantMigrations(migrations);
    checkMigrationTexts(this.#migrations.own.migrations);
    const pages = Math.floor(tenantBytesMax / PAGE_BYTES);
    this.#limit = { pages, quota: 'tenant', pagesAfterDelete: 2 * pages };
  }

  /** @throws {FlotillaError} InvalidArgument, InvalidConfig, LimitExceeded */
  of(address: readonly [key?: InstanceKey | undefined, options?: CommandOptions | undefined], inTurn: InTurn): object {
    const [key, idempotencyKey] = [checkTenantKey(keyInArguments(address)), address[1]?.idempotencyKey];
    const { commands, queries } = this.#functions;
    checkTenantNames(this.#functions);
    const methodOf =
      (name: string) =>
      async (...args: unknown[]): Promise<unknown> => {
        const isCommand = Object.hasOwn(commands, name);
        const recursionMs = isCommand ? RECURSION_MS.command : RECURSION_MS.query;
        const given = callOf(name, args);
        const run = (): Uint8Array => {
          const nowMs = Math.floor(systemRuntime.wallClock());
          const facts = {
            nowMs,
            timersSet: this.#timersSet,
            effects: this.#effects,
            waiting: this.#waiting.get(key) ?? new Map<string, boolean>(),
            knowsAll: true,
          };
          const recorder = new ActionRecorder(facts, commands, systemRuntime);
          const call = {
            key,
            caller: undefined,
            call: given,
            recursionMs,
            nowMs,
            actions: isCommand ? { recorder, index: 0 } : undefined,
          };
          const connection = this.#tenants.get(key) ?? migratedInMemory(this.#migrations, key);
          const outcome = isCommand ? this.#runCommand(connection, call) : runQuery(connection, queries, call);
          this.#timersSet += recorder.actions.length;
          if (isCommand && isReturned(outcome) && recorder.removesTenant) {
            this.#tenants.delete(key);
            this.#waiting.delete(key);
          } else if (isCommand && isReturned(outcome)) {
            this.#tenants.set(key, connection);
            this.#waiting.set(key, facts.waiting);
            for (const { method, id } of recorder.actions)
              facts.waiting.set(id, method === 'schedule' || method === 'effect');
          }
          if (!this.#tenants.has(key)) connection.close();
          return outcome;
        };
        const isOnce = isCommand && idempotencyKey !== undefined;
        return await inTurn(() => settle(isOnce ? this.#once(idempotencyKey, [key, name, given.args], run) : run()));
      };
    return Object.fromEntries(
      [...Object.keys(commands), ...Object.keys(queries)].map((name) => [name, methodOf(name)]),
    );
  }

  /** A repeat gets the first outcome. As on a member, a refusal does not use the key up. */
  #once(idempotencyKey: string, call: readonly unknown[], run: () => Uint8Array): Uint8Array {
    const first = this.#firstCalls.get(idempotencyKey) ?? { call, outcome: run() };
    if (!isEqual(first.call, call))
      throw invalidArgument('idempotencyKey', 'this idempotencyKey was used for another call; nothing was done');
    if (!isRefusal(first.outcome)) this.#firstCalls.set(idempotencyKey, first);
    return first.outcome;
  }

  /** A database in memory is full only by its own limits, so no write of it has failed. */
  #runCommand(connection: PlainConnection, call: TenantCall): Uint8Array {
    try {
      return runCommand(connection, this.#functions.commands, call, this.#limit);
    } catch (error) {
      if (connection.failure === undefined || !isFull(connection.failure)) throw error;
      connection.failure = undefined;
      if (connection.native.isTransaction) connection.own('ROLLBACK');
      connection.forgetSchema();
      return outcomeWhenFull('commands', this.#limit, call.caller);
    }
  }

  close(): void {
    for (const connection of this.#tenants.values()) connection.close();
    this.#tenants.clear();
  }
}
