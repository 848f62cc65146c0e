import { FlotillaClient } from '@flotilla/client';
import { writeBackup } from '@flotilla/client/internal/backup';
import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { writeTenants } from '@flotilla/tenants/internal';
import { violated } from '../invariants/invariant.js';
import type { Workload, WorkloadContext } from './subject.js';
import { TransferHistory } from './transfer-history.js';

/** All times are virtual ms. */
const BACKUP_PAUSE_MS_MAX = 2_000;
/** How long the reader of a backup takes for a block. Faults fall between the blocks of a slow one. */
const BLOCK_MS = [0, 20, 300];
export const TIMEOUT_MS = 5_000;
const PATIENT_TIMEOUT_MS = 60_000;

/** The balance of one account, and the numbers of the transfers that it has made. */
export interface Account {
  readonly balance: number;
  readonly transfers: readonly number[];
}

/** What the clients of a `BackupWorkload` do with their money. */
export interface Bank {
  /** The cluster level that it needs. */
  readonly level: number;
  transfer(client: FlotillaClient, number: number, prng: Prng): Promise<void>;
  /** Resolves to all accounts, once no money is on its way. */
  accountsOf(client: FlotillaClient, runtime: Runtime): Promise<readonly Account[]>;
  /** Restores a backup into a cluster of its own, and lets `read` use it. */
  withRestored<T>(
    backup: readonly Uint8Array[],
    runtime: Runtime,
    read: (client: FlotillaClient) => Promise<T>,
  ): Promise<T>;
}

interface TakenBackup {
  readonly chunks: readonly Uint8Array[];
  /** By the clock of the history. */
  readonly begunAt: number;
}

/** Clients move money while another takes backups. Each is restored, and must show one moment. */
export class BackupWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #bank: Bank;
  readonly #runtime: Runtime;
  readonly #history = new TransferHistory();
  readonly #backups: TakenBackup[] = [];
  /** The first one takes the backups. */
  readonly #clients: FlotillaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, bank: Bank) {
    this.#bank = bank;
    this.#context = context;
    this.#runtime = context.cluster.world.createRuntime();
  }

  async start(): Promise<void> {
    const { plan, prng } = this.#context;
    await this.#connect('backup');
    this.#repeat(prng.fork('backups'), BACKUP_PAUSE_MS_MAX, (own) =>
      this.#backUp(own.pick(BLOCK_MS), { isUnderFaults: true }),
    );
    for (let number = 1; number <= plan.clients; number++) {
      const client = await this.#connect(`client${number}`);
      this.#repeat(prng.fork(`client ${number}`), 2 * plan.pauseMs, (own) => this.#transfer(client, own));
    }
  }

  async #connect(name: string): Promise<FlotillaClient> {
    const { network, endpoints } = this.#context.cluster;
    const runtime = this.#runtime;
    const transports = [network.transport(name, { runtime })];
    const client = await FlotillaClient.connect({
      endpoints,
      transports,
      runtime,
      connectTimeoutMs: PATIENT_TIMEOUT_MS,
    });
    this.#clients.push(client);
    return client;
  }

  /** Repeats an operation until the clients stop. Faults may fail it. */
  #repeat(prng: Prng, pauseMsMax: number, operation: (prng: Prng) => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        await delay(this.#runtime, prng.integer(1, pauseMsMax));
        if (!this.#hasLevel) continue;
        this.operations++;
        await operation(prng).catch((error: unknown) => {
          if (!isFlotillaError(error) || error.code === 'Internal') this.#failure ??= error as Error;
        });
      }
    };
    this.#loops.push(loop());
  }

  get #hasLevel(): boolean {
    return this.#context.cluster.readyNode()?.mayUse(this.#bank.level) === true;
  }

  async #transfer(client: FlotillaClient, prng: Prng): Promise<void> {
    const number = this.#history.begin();
    await this.#bank.transfer(client, number, prng);
    this.#history.acknowledged(number);
  }

  async #backUp(blockMs: number, { isUnderFaults }: { readonly isUnderFaults: boolean }): Promise<void> {
    const chunks: Uint8Array[] = [];
    const begunAt = this.#history.begin();
    const write = (chunk: Uint8Array): Promise<void> => {
      chunks.push(chunk);
      return delay(this.#runtime, blockMs);
    };
    const { summary } = await writeBackup({
      client: this.#clients[0] as FlotillaClient,
      runtime: this.#runtime,
      timeoutMs: isUnderFaults ? TIMEOUT_MS : PATIENT_TIMEOUT_MS,
      signal: new AbortController().signal,
      consistency: 'linearizable',
      software: 'simulator',
      tenantsOf: writeTenants,
      output: { write },
    });
    // Faults may keep the servers from finding a moment. The backup then says so, and promises no sum.
    if (summary.exactness === 'no-moment' && isUnderFaults) return;
    if (summary.exactness !== 'exact') violated('backup', `a backup is not exact: ${summary.exactness}`);
    this.#backups.push({ chunks, begunAt });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Once the faults are over, a backup must succeed and be exact. */
  async probe(): Promise<void> {
    if (!this.#hasLevel) return;
    await this.#backUp(0, { isUnderFaults: false });
    const begunAt = this.#history.begin();
    this.#checkAccounts(
      await this.#bank.accountsOf(this.#clients[0] as FlotillaClient, this.#runtime),
      begunAt,
      'the cluster',
    );
  }

  async check(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await Promise.all(this.#backups.map((backup, at) => this.#checkRestored(backup, `backup ${at + 1}`)));
  }

  async #checkRestored({ chunks, begunAt }: TakenBackup, name: string): Promise<void> {
    const [bank, runtime] = [this.#bank, this.#runtime];
    this.#checkAccounts(
      await bank.withRestored(chunks, runtime, (client) => bank.accountsOf(client, runtime)),
      begunAt,
      name,
    );
  }

  #checkAccounts(accounts: readonly Account[], begunAt: number, name: string): void {
    const sum = accounts.reduce((total, { balance }) => total + balance, 0);
    if (sum !== 0) violated('backup', `in ${name}, the balances add up to ${sum}, not to 0`);
    const transfers = accounts.flatMap((account) => account.transfers);
    if (new Set(transfers).size < transfers.length) violated('backup', `${name} has a transfer twice`);
    const gap = this.#history.gapIn(new Set(transfers), begunAt);
    if (gap !== undefined) violated('backup', `${name} ${gap}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
