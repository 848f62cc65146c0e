import { FlotillaClient, type Tenants } from '@flotilla/client';
import { writeBackup } from '@flotilla/client/internal/backup';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import { backupParts } from '@flotilla/kv/internal/backup';
import { delay, type Runtime } from '@flotilla/runtime';
import { checkTenantKey, extractTenant, restoreFromBackup, writeTenants } from '@flotilla/tenants/internal';
import { violated } from '../invariants/invariant.js';
import type { Workload, WorkloadContext } from '../subjects/subject.js';
import { type TenantMembers, UNEXPECTED } from '../tenants/tenant-workload.js';
import { HAS_NEW_ARGUMENT, type JobCalls, PERIOD_MS, THROWS, WORKS } from './job-releases.js';
import type { Release } from './releases.js';
import { Rollout } from './rollout.js';

export const KEYS: readonly string[] = ['a', 'b', 'c', 'd', 'e', 'f'];
const RELEASES = [THROWS, WORKS, HAS_NEW_ARGUMENT, WORKS, THROWS, HAS_NEW_ARGUMENT, WORKS];
/** In virtual ms. */
const TIMES = { call: 5_000, patient: 60_000, pauseMax: 1_000 };
/** More than any of these tenants has. */
const FILE_BYTES_MAX = 65_536;
/** The two bytes of a database that are 1 if it needs no WAL. */
const NO_WAL = { position: 18, bytes: Uint8Array.of(1, 1) };

/** An operator ships mistakes, takes them back, restores tenants, and retries their timers. */
export class MistakeWorkload implements Workload {
  readonly undecided: number = 0;
  operations = 0;
  readonly rollout: Rollout<Release>;
  readonly #context: WorkloadContext;
  readonly #runtime: Runtime;
  readonly #backups: (readonly Uint8Array[])[] = [];
  #client: FlotillaClient | undefined;
  #rolling: Promise<void> | undefined;
  #operating: Promise<void> | undefined;
  #isStopped = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, { processes }: TenantMembers) {
    this.#context = context;
    this.#runtime = context.cluster.world.createRuntime();
    this.rollout = new Rollout(context.cluster, processes, WORKS);
  }

  observe(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async start(): Promise<void> {
    const [{ network, endpoints }, runtime] = [this.#context.cluster, this.#runtime];
    const transports = [network.transport('operator', { runtime })];
    this.#client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: TIMES.patient });
    await this.probe();
    const note = (error: unknown): void => void (this.#failure ??= error as Error);
    this.#rolling = this.rollout.run(RELEASES).catch(note);
    this.#operating = this.#operate().catch(note);
  }

  get #tenants(): Tenants<JobCalls> {
    return (this.#client as FlotillaClient).machine<JobCalls>();
  }

  async #operate(): Promise<void> {
    const { prng } = this.#context;
    const steps = [() => this.#backUp(), () => this.#restore(prng.pick(KEYS)), () => this.#retryAll(TIMES.call)];
    for (; !this.#isStopped; await delay(this.#runtime, prng.integer(1, TIMES.pauseMax))) {
      this.operations++;
      try {
        await prng.pick(this.#backups.length === 0 ? steps.slice(0, 1) : steps)();
      } catch (error) {
        if (!isFlotillaError(error) || UNEXPECTED.includes(error.code)) throw error;
      }
    }
  }

  async #backUp(): Promise<void> {
    const chunks: Uint8Array[] = [];
    const { summary } = await writeBackup({
      client: this.#client as FlotillaClient,
      runtime: this.#runtime,
      timeoutMs: TIMES.call,
      signal: new AbortController().signal,
      consistency: 'linearizable',
      software: 'simulator',
      tenantsOf: writeTenants,
      output: { write: async (chunk) => void chunks.push(chunk) },
    });
    // In any other backup, the rows and the timers of a tenant may be of two moments.
    if (summary.exactness === 'exact') this.#backups.push(chunks);
  }

  async #restore(given: string): Promise<void> {
    const [key, chunks] = [checkTenantKey(given), this.#context.prng.pick(this.#backups)];
    const bytes = new Uint8Array(FILE_BYTES_MAX);
    let size = 0;
    async function* read(): AsyncGenerator<Uint8Array> {
      yield* chunks;
    }
    const found = await extractTenant(backupParts(read(), 'backup'), 'backup', key, {
      write: async (position, part) => bytes.set(part, position),
      resize: async (newSize) => void (size = newSize),
    });
    bytes.set(NO_WAL.bytes, NO_WAL.position);
    const file = { size, read: async (offset: number, length: number) => bytes.subarray(offset, offset + length) };
    const parts = callerPartsOf(this.#client as FlotillaClient);
    await restoreFromBackup(parts, key, { ...found, file, isTrialCopy: false }, { timeoutMs: TIMES.call });
  }

  async #retryAll(timeoutMs: number): Promise<void> {
    const failed = [];
    for await (const item of this.#tenants.listWork({ timeoutMs })) failed.push(item);
    for (const { key, id, error } of failed)
      if (await this.#tenants.retryWork(key, id, { timeoutMs }))
        this.#context.cluster.injected(`retry: ${error?.name}`);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.rollout.pause();
    await this.#operating;
  }

  async probe(): Promise<void> {
    await Promise.all(KEYS.map((key) => this.#tenants.of(key, { timeoutMs: TIMES.patient }).start()));
  }

  async check(): Promise<void> {
    this.rollout.finish();
    await this.#rolling;
    // Only this release can take the timers of all.
    await this.rollout.roll(HAS_NEW_ARGUMENT);
    await this.#retryAll(TIMES.patient);
    await Promise.all(KEYS.map((key) => this.#checkJob(key)));
    this.observe();
  }

  async #checkJob(key: string): Promise<void> {
    const options = { timeoutMs: TIMES.patient };
    const tenant = this.#tenants.of(key, options);
    const before = await tenant.runs();
    await delay(this.#runtime, 20 * PERIOD_MS);
    if ((await tenant.runs()) === before) violated('one-recurring-job', `the job of ${key} stands still`);
    if (!(await tenant.stop())) violated('one-recurring-job', `the row of ${key} does not name the timer of its job`);
    const others = [...((await this.#tenants.show(key, options))?.timers ?? [])].map(({ id }) => id);
    for await (const { id } of this.#tenants.listWork({ ...options, prefix: key })) others.push(id);
    if (others.length > 0) violated('one-recurring-job', `${key} has further timers: ${others.join(', ')}`);
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }
}
