import { FlotillaClient } from '@flotilla/client';
import { writeBackup } from '@flotilla/client/internal/backup';
import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { writeTenants } from '@flotilla/tenants/internal';
import type { StoredPoints } from '../backups/stored-points.js';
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
  transfer(client: FlotillaClient, number: number, prng: Prng, begunAtMs: number): Promise<void>;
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
  /** Of an automatic backup: it must have no transfer that began later. */
  readonly timeMs?: number;
}

/** Clients move money while another takes backups. Each is restored, and must show one moment. */
export class BackupWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #bank: Bank;
  readonly #points: StoredPoints | undefined;
  readonly #runtime: Runtime;
  /** By transfer, the wall clock at its beginning. */
  readonly #begunAtMs = new Map<number, number>();
  /** By the clock of the history: the last automatic backup began after this. */
  #probedAt = 0;
  readonly #history = new TransferHistory();
  readonly #backups: TakenBackup[] = [];
  /** The first one takes the backups. */
  readonly #clients: FlotillaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;
  #failure: Error | undefined;

  /** @param points Automatic backups, which take the place of those of the first client */
  constructor(context: WorkloadContext, bank: Bank, points?: StoredPoints) {
    this.#points = points;
    this.#bank = bank;
    this.#context = context;
    this.#runtime = context.cluster.world.createRuntime();
  }

  async start(): Promise<void> {
    const { plan, prng } = this.#context;
    const first = await this.#connect('backup');
    this.#points?.start();
    this.#repeat(
      prng.fork('backups'),
      BACKUP_PAUSE_MS_MAX,
      (own) => this.#points?.moveQueue(first, own) ?? this.#backUp(own.pick(BLOCK_MS), { isUnderFaults: true }),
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
        if (!this.#isReady) continue;
        this.operations++;
        await operation(prng).catch((error: unknown) => {
          if (!isFlotillaError(error) || error.code === 'Internal') this.#failure ??= error as Error;
        });
      }
    };
    this.#loops.push(loop());
  }

  get #isReady(): boolean {
    return this.#context.cluster.readyNode() !== undefined;
  }

  async #transfer(client: FlotillaClient, prng: Prng): Promise<void> {
    const number = this.#history.begin();
    const begunAtMs = this.#runtime.wallClock();
    this.#begunAtMs.set(number, begunAtMs);
    await this.#bank.transfer(client, number, prng, begunAtMs);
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
    if (summary.exactness !== 'exact') violated('backup', `a backup is not exact: ${summary.exactness}`);
    this.#backups.push({ chunks, begunAt });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#points?.endFaults();
    await Promise.all(this.#loops);
  }

  /** Once the faults are over, a backup must succeed and be exact. */
  async probe(): Promise<void> {
    if (!this.#isReady) return;
    this.#probedAt = this.#history.now;
    await (this.#points?.nextPoint() ?? this.#backUp(0, { isUnderFaults: false }));
    const begunAt = this.#history.begin();
    this.#checkAccounts(
      await this.#bank.accountsOf(this.#clients[0] as FlotillaClient, this.#runtime),
      begunAt,
      'the cluster',
    );
  }

  async check(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#points?.stop();
    const points = (await this.#points?.check()) ?? [];
    for (const point of points) this.#backups.push({ ...point, begunAt: point === points.at(-1) ? this.#probedAt : 0 });
    await Promise.all(this.#backups.map((backup, at) => this.#checkRestored(backup, `backup ${at + 1}`)));
  }

  async #checkRestored({ chunks, begunAt, timeMs = Infinity }: TakenBackup, name: string): Promise<void> {
    const [bank, runtime] = [this.#bank, this.#runtime];
    const accounts = await bank.withRestored(chunks, runtime, (client) => bank.accountsOf(client, runtime));
    this.#checkAccounts(accounts, begunAt, name);
    const late = accounts
      .flatMap(({ transfers }) => transfers)
      .find((number) => (this.#begunAtMs.get(number) ?? 0) > timeMs);
    if (late !== undefined)
      violated('backup', `${name} has transfer ${late}, which began after the time of that point`);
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
    await this.#points?.stop();
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
