import type { ClientOptions, CommandOptions } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { sleep } from '@flotilla/fleet';
import { counter } from '@flotilla/linearizability';
import type { Prng } from '@flotilla/runtime/virtual';
import { checkHistoryOf } from '../checks/linearizable.js';
import { UNEXPECTED } from '../load/load.js';
import { connect, type TestClient } from '../load/test-client.js';
import type { Workload } from '../load/workload.js';
import type { Testbed } from '../processes/testbed.js';
import type * as Code from './tenant-code.js';
import { fileProblems } from './tenant-files.js';
import { commandProblems, counterHistory, type TenantCall } from './tenant-history.js';

const TENANTS = 8;
/** Number of clients that can use all members. */
const FLOATING = 3;
/** The longest pause between two calls of a client, in ms. */
const PAUSE_MS = 30;
/** Timeouts in ms. The short ones end calls that are in flight even without a fault. */
const TIMEOUTS_MS = [5, 200, 2_500, 2_500, 6_000, 6_000];
const FINAL_MS = 120_000;
/** The pages that a command replaces. A large change takes several entries of the log. */
const PAGES = { small: 20, bulk: 64, large: 600 };

/** Options for `TenantLoad`. */
export interface TenantLoadOptions {
  readonly fleet: Testbed;
  /** The number of the round, which has tenants of its own. */
  readonly number: number;
  readonly random: Prng;
  /** Ends the load after the calls in progress. */
  readonly signal: AbortSignal;
  /** For the history, and for files that fail. */
  readonly folder: string;
}

/** Callers of tenants for one round. Each command adds a row, and each query counts the rows. */
export class TenantLoad implements Workload {
  readonly #options: TenantLoadOptions;
  readonly #keys: readonly string[];
  readonly #calls: TenantCall[] = [];
  readonly #problems = new Set<string>();
  readonly #final = new Map<string, readonly string[]>();
  #commands = 0;

  constructor(options: TenantLoadOptions) {
    this.#options = options;
    this.#keys = Array.from({ length: TENANTS }, (_, at) => `round-${options.number}-tenant-${at}`);
  }

  get totals(): Workload['totals'] {
    const count = (outcome: string): number => this.#calls.filter(({ result }) => result === outcome).length;
    const [failed, indeterminate] = [count('definite'), count('unknown')];
    return { operations: this.#calls.length - failed - indeterminate, failed, indeterminate, events: 0 };
  }

  async start(): ReturnType<Workload['start']> {
    const servers = this.#options.fleet.list.filter((server) => server.isTaken);
    const clients = [
      ...Array.from({ length: FLOATING }, (_, at) => this.#loop(`f${at}`, 0.7)),
      ...servers.map(({ listen, place }) => this.#loop(`p${place}`, 0.7, listen)),
      // They look for a deposed leader that still answers queries.
      ...servers.map(({ listen, place }) => this.#loop(`r${place}`, 0, listen)),
    ];
    return { ended: Promise.all(clients), watched: Promise.resolve() };
  }

  async #loop(caller: string, commandShare: number, pinnedTo?: string): Promise<void> {
    const { signal } = this.#options;
    const random = this.#options.random.fork(caller);
    await using connected = await this.#connect(signal, { attemptTimeoutMs: 500 }, pinnedTo);
    if (connected === undefined) return;
    while (!signal.aborted) {
      const [key, timeoutMs] = [random.pick(this.#keys), random.pick(TIMEOUTS_MS)];
      const somePages = random.chance(0.1) ? random.integer(1, PAGES.small) : 0;
      const pages = random.chance(0.005) ? PAGES.large : somePages;
      const command = random.chance(commandShare) ? { pages, hasKey: random.chance(0.2) } : undefined;
      await this.#call(connected, { caller, key, timeoutMs }, command);
      await sleep(random.integer(0, PAUSE_MS), signal);
    }
  }

  /** Sends a command or a query, and records its end. */
  async #call(
    { client }: TestClient,
    { caller, key, timeoutMs }: { readonly caller: string; readonly key: string; readonly timeoutMs: number },
    command?: { readonly pages: number; readonly hasKey: boolean },
  ): Promise<void> {
    const name = command && `${caller} ${++this.#commands}`;
    const options: CommandOptions = {
      timeoutMs,
      ...(command?.hasKey === true && { idempotencyKey: `${key} ${name}` }),
    };
    const tenant = client.machine<typeof Code>().of(key, options);
    const callAt = performance.now();
    const result = await (name === undefined ? tenant.count() : tenant.add(name, command?.pages ?? 0)).catch(
      (error: unknown) => {
        const isExpected = error instanceof FlotillaError && !UNEXPECTED.has(error.code);
        if (!isExpected) this.#problems.add(`a call of tenant ${key}: ${String(error)}`);
        return error instanceof FlotillaError ? error.outcome : 'unknown';
      },
    );
    this.#calls.push({ caller, key, name, callAt, returnAt: performance.now(), result });
  }

  async fillLogs(signal: AbortSignal): Promise<void> {
    const write = async (key: string): Promise<void> => {
      // Each client keeps the order of its own commands only, so it is a caller of its own.
      const caller = `bulk${++this.#commands}`;
      await using connected = await this.#connect(signal, {});
      while (connected !== undefined && !signal.aborted) {
        await this.#call(connected, { caller, key, timeoutMs: 2_000 }, { pages: PAGES.bulk, hasKey: false });
        await sleep(PAUSE_MS, signal);
      }
    };
    await Promise.all(this.#keys.map(write));
  }

  async checkFinalState(): ReturnType<Workload['checkFinalState']> {
    const { fleet, folder } = this.#options;
    await using fresh = await this.#connect(AbortSignal.timeout(FINAL_MS), { requestTimeoutMs: FINAL_MS });
    if (fresh === undefined) return { problems: ['a new client cannot connect'], compared: 0 };
    const tenants = fresh.client.machine<typeof Code>();
    const problems: string[] = [];
    for (const key of this.#keys) {
      // Every tenant must still take a command.
      const last = { caller: 'last', key, timeoutMs: FINAL_MS };
      await this.#call(fresh, last, { pages: 0, hasKey: false });
      if (typeof this.#calls.at(-1)?.result !== 'number') problems.push(`tenant ${key} takes no command`);
      this.#final.set(key, await tenants.of(key).names());
    }
    problems.push(...commandProblems(this.#calls, this.#final));
    for (const [key, names] of this.#final) problems.push(...(await fileProblems(fleet, key, names, folder)));
    // The next rounds use the same cluster, so the checked data is deleted.
    if (problems.length === 0) for (const key of this.#keys) await tenants.remove(key);
    return { problems, compared: TENANTS * fleet.replicas };
  }

  async checkHistory(): Promise<string[]> {
    const { folder, number } = this.#options;
    // Without its rows, nothing says which of a tenant's commands were applied.
    const history = counterHistory(
      this.#calls.filter(({ key }) => this.#final.has(key)),
      this.#final,
    );
    return [...this.#problems, ...(await checkHistoryOf(counter(), history, folder, `history-${number}`))];
  }

  #connect(signal: AbortSignal, options: Partial<ClientOptions>, pinnedTo?: string): Promise<TestClient | undefined> {
    return connect({ endpoints: () => this.#options.fleet.endpoints, pinnedTo, options, signal });
  }
}
