import { utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { keyValue } from '@flotilla/linearizability';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { Prng, VirtualRuntime } from '@flotilla/runtime/virtual';
import { ExactlyOnce, oneOwnerPerVshard } from '../invariants/session-rules.js';
import type { Observation } from '../observation/observation.js';
import { ClientHistory } from '../workload/client-history.js';
import { ClientLoop, type Mix } from '../workload/client-loop.js';
import { fixedKeys, type Keys } from '../workload/keys.js';
import { checkLinearizable } from '../workload/linearizable.js';
import { Watcher } from '../workload/watcher.js';
import { kvApplication } from '../world/application.js';
import { fillQuotas } from './full-quotas.js';
import { KvBriefClients } from './kv-brief-clients.js';
import { KvExpiryClients } from './kv-expiry-clients.js';
import { KvIdleClient } from './kv-idle-client.js';
import { KvLockClients, type LockClient } from './kv-lock-clients.js';
import { KvOracle } from './kv-oracle.js';
import { KvQueueClients } from './kv-queue-clients.js';
import { KvTenantClients } from './kv-tenant-clients.js';
import { behindOneAddress } from './one-address.js';
import { ReferenceWatchCheck } from './reference-watch-check.js';
import type { ExpiryCounts, Subject, Workload, WorkloadContext } from './subject.js';

/** The key-value store with sessions, and clients that use all of it. */
export const kvSubject: Subject = {
  application: kvApplication,
  invariants: () => [new ExactlyOnce(), oneOwnerPerVshard()],
  workload: (context) => new KvWorkload(context),
};

const MIX: Mix = {
  put: 20,
  get: 18,
  append: 12,
  replace: 12,
  markedDelete: 5,
  delete: 2,
  putShared: 2,
  putPair: 5,
  range: 8,
  staleRange: 10,
  pastRead: 4,
  compact: 2,
};
const TIMEOUTS_MS = [300, 2_000, 10_000];
/** The checker's budget is counted in steps, so that a run has the same result on every computer. */
const BUDGET = { steps: 2_000_000, configurations: 500_000 };
/** Probes must eventually succeed, so their timeout is long. */
const PROBE_TIMEOUT_MS = 60_000;
const PROBE_RETRY_MS = 1_000;
/** Sizes of bursts. Clients that contend find more bugs than clients that take turns. */
const BURSTS = [1, 1, 4, 12];
/** Number of keys that are tried to find one in each group. */
const PROBE_KEYS_MAX = 1_000;
/** Limit of the mean pause between operations on keys that expire, so that slow runs have enough (virtual ms). */
const EXPIRY_PAUSE_MS_MAX = 700;
/** Clients that take a lock in turn, in runs that have some. */
const LOCK_CLIENTS = 3;
/** Short, so that the lock clients retry during faults (virtual ms). */
const LOCK_TIMEOUT_MS = 2_000;
/** The clients that reach only a load balancer, in runs that have one. */
const BEHIND_ONE_ADDRESS: ReadonlySet<string> = new Set([
  'client1',
  'client3',
  'watcher',
  'locker1',
  'worker1',
  'tenant2',
]);

/**
 * The key-value clients of a run. They vary in sessions and initial endpoints, and each runs one or two loops of
 * operations plus watches. Results are compared with the applied commands during the run, and checked for
 * linearizability at its end.
 */
class KvWorkload implements Workload {
  undecided = 0;
  readonly #context: WorkloadContext;
  readonly #history = new ClientHistory();
  readonly #oracle: KvOracle;
  readonly #keys: Keys;
  readonly #expiry: KvExpiryClients | undefined;
  readonly #stop = new AbortController();
  readonly #prng: Prng;
  readonly #burst: number;
  readonly #clients: FlotillaClient[] = [];
  readonly #watchers: Watcher[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #watching: Promise<void>[] = [];
  #probeClient: FlotillaClient | undefined;
  #idle: KvIdleClient | undefined;
  #locks: KvLockClients | undefined;
  #violation: Error | undefined;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#prng = context.prng;
    this.#oracle = new KvOracle(this.#history, context.cluster.observer);
    this.#keys = fixedKeys('key ', context.plan.keys);
    this.#burst = this.#prng.fork('pace').pick(BURSTS);
    const { cluster, plan } = context;
    const options = { cluster, keys: plan.expiringKeys ?? 0, history: this.#history, applied: this.#oracle.applied };
    this.#expiry = options.keys === 0 ? undefined : new KvExpiryClients(options);
  }

  get operations(): number {
    return this.#history.operations.length + (this.#expiry?.operations ?? 0);
  }

  get expired(): ExpiryCounts | undefined {
    return this.#expiry?.counts;
  }

  observe(observation: Observation): void {
    this.#throwIfViolated();
    this.#oracle.applied.observe(observation);
    this.#locks?.observe(observation);
  }

  async start(): Promise<void> {
    const { cluster, plan } = this.#context;
    this.#probeClient = await this.#connect('prober', cluster.world.createRuntime(), { sessions: 'on' });
    for (let number = 1; number <= plan.clients; number++) await this.#startClient(number);
    await this.#startWatchers();
    await this.#startIdle();
    await this.#startLocks();
    if (plan.jobQueue === true) await this.#startQueue();
    if (plan.tenants === true) await this.#startTenants();
    if (plan.fullQuota === true) this.#loops.push(fillQuotas(cluster, this.#prng.fork('quota'), this.#stop.signal));
    if (plan.lateBytes === true) {
      const brief = new KvBriefClients(cluster, this.#prng.fork('brief'), this.#stop.signal);
      this.#loops.push(brief.run().catch(this.#report));
    }
    cluster.story.note(`${plan.clients} clients`);
  }

  async #startClient(number: number): Promise<void> {
    const { cluster, plan } = this.#context;
    const prng = this.#prng.fork(`client ${number}`);
    const runtime = cluster.world.createRuntime();
    const client = await this.#connect(`client${number}`, runtime, {
      sessions: prng.chance(0.6) ? 'on' : 'off',
      sessionTtlMs: prng.pick([20_000, 60_000]),
      attemptTimeoutMs: prng.pick([200, 1_000, 2_000]),
      ...(prng.chance(0.5) ? { endpoints: [prng.pick(cluster.endpoints)] } : {}),
    });
    const loops = prng.integer(1, 3);
    const expiring = this.#expiry?.run(client, {
      runtime,
      prng: prng.fork('expiry'),
      process: `client${number}`,
      pauseMs: Math.min(plan.clients * EXPIRY_PAUSE_MS_MAX, (loops + 1) * plan.pauseMs),
      signal: this.#stop.signal,
    });
    if (expiring !== undefined) this.#loops.push(expiring.catch(this.#report));
    for (let loop = 1; loop <= loops; loop++) {
      const clientLoop = new ClientLoop({
        client,
        runtime,
        prng: prng.fork(`loop ${loop}`),
        history: this.#history,
        process: `client${number}.${loop}`,
        keys: this.#keys,
        mix: MIX,
        // The plan's rate is per client, so its loops share it.
        pauseMs: (expiring === undefined ? loops : loops + 1) * plan.pauseMs,
        burst: this.#burst,
        valueBytes: plan.valueBytes,
        timeoutsMs: TIMEOUTS_MS,
        oracle: this.#oracle,
        signal: this.#stop.signal,
        report: this.#report,
      });
      this.#loops.push(clientLoop.run());
    }
  }

  /** Watches all keys from now on, and one key from the first revision. */
  async #startWatchers(): Promise<void> {
    const runtime = this.#context.cluster.world.createRuntime();
    const client = await this.#connect('watcher', runtime, { sessions: 'off' });
    const { prefix, all } = this.#keys;
    const watches = [
      { name: 'all', selector: { prefix }, keys: all, start: 'now' } as const,
      ...all.slice(0, 1).map((key) => ({ name: 'one', selector: key, keys: [key], start: 'first' }) as const),
    ];
    for (const { name, selector, keys, start } of watches) {
      const check = new ReferenceWatchCheck(this.#oracle.applied, keys);
      const chain = { prng: this.#prng.fork(`watch ${name}`), signal: this.#stop.signal };
      const watcher = new Watcher({ client, runtime, selector, start, check, chain, report: this.#report });
      this.#watchers.push(watcher);
      this.#watching.push(watcher.run());
    }
  }

  async #startIdle(): Promise<void> {
    const { cluster } = this.#context;
    const runtime = cluster.world.createRuntime();
    const prng = this.#prng.fork('idle');
    const endpoints = [prng.pick(cluster.endpoints)];
    const client = await this.#connect('idle', runtime, { endpoints });
    this.#idle = new KvIdleClient(cluster, { client, host: 'idle', runtime, watches: prng.chance(0.5) });
    this.#watching.push(this.#idle.run());
  }

  async #startLocks(): Promise<void> {
    const prng = this.#prng.fork('locks');
    if (prng.chance(0.5)) return;
    this.#locks = new KvLockClients(this.#context.cluster, prng, this.#report);
    for (let number = 1; number <= LOCK_CLIENTS; number++) {
      const runtime = this.#context.cluster.world.createRuntime();
      this.#locks.add({
        client: await this.#connect(`locker${number}`, runtime, { requestTimeoutMs: LOCK_TIMEOUT_MS }),
        runtime,
      });
    }
  }

  async #startQueue(): Promise<void> {
    const { cluster } = this.#context;
    const queue = new KvQueueClients(cluster, this.#prng.fork('queue'), this.#stop.signal);
    this.#oracle.applied.onApplied = (command) => queue.applied(command);
    const worker = async (name: string): Promise<LockClient> => {
      const runtime = cluster.world.createRuntime();
      return { client: await this.#connect(name, runtime, {}), runtime };
    };
    const [one, other] = [await worker('worker1'), await worker('worker2')];
    const ended = (): void => {
      const { keyspaces, atomicRanges, guardedWrites } = queue.counts;
      cluster.story.note(
        `queue: ${keyspaces} uses of keyspaces, ${atomicRanges} atomic ranges, ${guardedWrites} guarded writes`,
      );
    };
    this.#loops.push(queue.run(one, other).then(ended, this.#report));
  }

  async #startTenants(): Promise<void> {
    const { cluster } = this.#context;
    const tenants = new KvTenantClients(cluster, this.#prng.fork('tenants'), this.#stop.signal);
    const connect = (name: string): Promise<FlotillaClient> => this.#connect(name, cluster.world.createRuntime(), {});
    const ended = (): void => {
      const { moves, writes, locks, events } = tenants.counts;
      cluster.story.note(`tenants: ${moves} moves, ${writes} writes, ${locks} locks, ${events} events`);
    };
    this.#loops.push(tenants.run(await connect('tenant1'), await connect('tenant2')).then(ended, this.#report));
  }

  /** Connects a client whose process will be killed, so it is never closed. */
  async #connectDoomedClient(): Promise<LockClient> {
    const { cluster } = this.#context;
    const runtime = cluster.world.createRuntime();
    const transports = [cluster.network.transport(`doomed${runtime.source}`, { runtime })];
    const connectTimeoutMs = PROBE_TIMEOUT_MS;
    const { endpoints } = cluster;
    return { client: await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs }), runtime };
  }

  async #connect(
    name: string,
    runtime: VirtualRuntime,
    options: Partial<Parameters<typeof FlotillaClient.connect>[0]>,
  ): Promise<FlotillaClient> {
    const { cluster, plan } = this.#context;
    const transport = cluster.network.transport(name, { runtime });
    const isBehind = plan.oneAddress === true && BEHIND_ONE_ADDRESS.has(name);
    const client = await FlotillaClient.connect({
      endpoints: cluster.endpoints,
      transports: [transport],
      runtime,
      connectTimeoutMs: PROBE_TIMEOUT_MS,
      ...options,
      ...(isBehind && behindOneAddress(transport, cluster.endpoints, runtime)),
    });
    this.#clients.push(client);
    return client;
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all([...this.#loops, this.#locks?.stop()]);
  }

  async probe(): Promise<void> {
    const client = this.#probeClient;
    if (client === undefined) return;
    for (const key of this.#keysOfGroups()) {
      const read = await client.get(key, { timeoutMs: PROBE_TIMEOUT_MS });
      this.#oracle.checkPair(read);
      await this.#writeProbe(client, key);
      this.#oracle.checkPair(await client.get(key, { timeoutMs: PROBE_TIMEOUT_MS }));
    }
    await this.#locks?.probe(await this.#connectDoomedClient(), client);
  }

  /** A leader hears a little later that a member has room again. The run's deadline bounds the retries. */
  async #writeProbe(client: FlotillaClient, key: string): Promise<void> {
    await client.put(key, 'probe', { timeoutMs: PROBE_TIMEOUT_MS }).catch(async (error: unknown) => {
      if (!isFlotillaError(error, 'QuotaExceeded')) throw error;
      await delay(this.#context.cluster.director, PROBE_RETRY_MS);
      await this.#writeProbe(client, key);
    });
  }

  /** A key of each data group. */
  #keysOfGroups(): string[] {
    const routing = this.#context.cluster.readyNode()?.routing();
    const keys = new Map<number, string>();
    for (let number = 0; routing !== undefined && number < PROBE_KEYS_MAX; number++) {
      const key = `probe ${number}`;
      const group = groupOfVshard(routing, vshardOfKey(utf8Encode(key)));
      if (group !== undefined && !keys.has(group)) keys.set(group, key);
    }
    return [...keys.values()];
  }

  async check(): Promise<void> {
    this.#throwIfViolated();
    const prober = this.#probeClient;
    const options = { budget: BUDGET };
    const undecidedNumbers = (prober && (await this.#expiry?.check(prober, options))) ?? 0;
    await Promise.all([this.#idle?.finish(), ...this.#watchers.map((watcher) => watcher.finish())]);
    await Promise.all(this.#watching);
    this.#throwIfViolated();
    const history = this.#history.toHistory(this.#oracle.resolve);
    const { verdict, undecided, violation } = checkLinearizable(keyValue(), history, options);
    if (violation !== undefined) throw violation;
    this.undecided = undecided.length + undecidedNumbers;
    const { ok, definite, unknown } = this.#history.counts;
    this.#context.cluster.story.note(
      `clients: ${ok} answered, ${definite} refused, ${unknown} unknown; ` +
        `${verdict.partitions.length} keys with ${history.length} operations checked, ${undecided.length} undecided`,
    );
  }

  /** Records a violation that a client found. It ends the run at the next observation or check. */
  readonly #report = (error: unknown): void => {
    const violation = error instanceof Error ? error : new Error(String(error));
    this.#violation ??= violation;
    this.#context.cluster.story.note(`clients: ${violation.message}`);
  };

  #throwIfViolated(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
