import type { FlotillaClient, Lock } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { decodeCommand, vshardOfLease } from '@flotilla/protocol/internal';
import { groupOfVshard } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { Prng, VirtualRuntime } from '@flotilla/runtime/virtual';
import { InvariantViolation, violated } from '../invariants/invariant.js';
import type { Observation } from '../observation/observation.js';
import { envelopeOf, splitOf } from '../observation/session-entry.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** The lock that all clients compete for. */
const NAME = 'job';
/** In a settled cluster, an abandoned lease ends at most this long after its time to live, in ms. */
const ABANDONED_MS = 5_000;
/** Changes of leader while an abandoned lease runs out. */
const LEADER_CHANGES = 4;
/** The error codes of requests during an outage. */
const OUTAGE_CODES = new Set(['Timeout', 'SessionExpired', 'ConnectionClosed', 'ProposalOutcomeUnknown']);
/** The fault that makes clocks too inaccurate for leases. */
const BROKEN_CLOCK = 'clock-drift';

/** A client, and the runtime of its process, which can be paused. */
export interface LockClient {
  readonly client: FlotillaClient;
  readonly runtime: VirtualRuntime;
}

interface Holder {
  readonly process: number;
  readonly lock: Lock;
}

/**
 * Clients that take one lock in turn. They are paused or killed while they hold it, or an operator revokes it. Checks
 * that at most one client believes it holds the lock, that fencing tokens increase, that no lease expires while its
 * owner relies on it, and that the lease of a dead owner expires in time.
 */
export class KvLockClients {
  readonly #cluster: SimulatedCluster;
  readonly #prng: Prng;
  readonly #ttlMs: number;
  readonly #report: (error: unknown) => void;
  readonly #holders = new Set<Holder>();
  readonly #revoked = new Set<number>();
  /** The group of each vShard that was split off. */
  readonly #owners = new Map<number, number>();
  readonly #end = new AbortController();
  readonly #loops: Promise<void>[] = [];
  #lastToken = 0;

  /** @param report Called with each violation */
  constructor(cluster: SimulatedCluster, prng: Prng, report: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#report = report;
    this.#ttlMs = prng.pick([4_000, 6_000]);
  }

  /** Adds a client and starts its loop. */
  add(client: LockClient): void {
    const process = this.#loops.length + 1;
    this.#loops.push(this.#run(client, process, this.#prng.fork(`lock client ${process}`)));
  }

  async #run({ client, runtime }: LockClient, process: number, prng: Prng): Promise<void> {
    const { signal } = this.#end;
    while (!signal.aborted) {
      try {
        const lock = await this.#lock(client);
        const holder = { process, lock };
        try {
          this.#checkAcquired(holder);
          await this.#hold(holder, client, runtime, prng);
        } finally {
          this.#holders.delete(holder);
          await lock.release();
        }
      } catch (error) {
        if (error instanceof InvariantViolation) this.#report(error);
      }
      await delay(runtime, prng.integer(1, 500), signal).catch(() => undefined);
    }
  }

  /** Holds the lock for a while. Meanwhile the client may be paused, or an operator may revoke the lock. */
  async #hold({ lock }: Holder, client: FlotillaClient, runtime: VirtualRuntime, prng: Prng): Promise<void> {
    const { director } = this.#cluster;
    const { signal } = this.#end;
    if (prng.chance(0.2)) {
      const pauseMs = prng.integer(100, 3 * this.#ttlMs);
      runtime.pause();
      director.setTimer(pauseMs, () => runtime.resume());
    }
    if (prng.chance(0.2)) {
      this.#revoked.add(lock.lease);
      if (prng.chance(0.5)) await this.#revoke(lock, client, runtime);
      else await this.#deleteKey(lock, client, runtime);
    }
    const workMs = prng.chance(0.3) ? 2 * this.#ttlMs : 200;
    await delay(runtime, prng.integer(1, workMs), signal).catch(() => undefined);
  }

  async #revoke(lock: Lock, client: FlotillaClient, runtime: VirtualRuntime): Promise<void> {
    const { signal } = this.#end;
    await client.leases.revoke(lock.lease, { signal });
    await delay(runtime, this.#ttlMs, signal);
    const late = `${this.#ttlMs} ms after its lease was revoked`;
    if (!lock.signal.aborted) violated('revoked-lease-noticed', `a lock is relied on ${late}`);
    // A lock also ends with its key. The owner of a plain lease learns of its end only from a keep-alive.
    const ttlMs = await client.leases.keepAlive(lock.lease, { signal });
    if (ttlMs !== 0) violated('revoked-lease-noticed', `the keep-alive of a lock succeeds ${late}`);
  }

  async #deleteKey(lock: Lock, client: FlotillaClient, runtime: VirtualRuntime): Promise<void> {
    const { signal } = this.#end;
    const waitMs = 2 * this.#ttlMs;
    await client.delete(`{lock/${NAME}}/w/${lock.lease}`, { signal });
    await delay(runtime, waitMs, signal);
    if (lock.signal.aborted) return;
    violated('deleted-lock-noticed', `a lock is relied on ${waitMs} ms after its key was deleted`);
  }

  /** A wait without a timeout outlasts every fault. */
  async #lock(client: FlotillaClient): Promise<Lock> {
    try {
      return await client.lock(NAME, { ttlMs: this.#ttlMs, signal: this.#end.signal });
    } catch (error) {
      if (!isFlotillaError(error) || !OUTAGE_CODES.has(error.code)) throw error;
      violated('standby-keeps-waiting', `a wait for the lock without a timeout ended: ${error.message}`);
    }
  }

  #checkAcquired(holder: Holder): void {
    const { lock } = holder;
    const what = `client ${holder.process} has the lock with token ${lock.token}`;
    if (lock.token <= this.#lastToken) violated('fencing-token', `${what}, after token ${this.#lastToken}`);
    this.#lastToken = lock.token;
    for (const other of this.#holders) {
      if (this.#isExempt(other.lock.lease) || other.lock.signal.aborted) continue;
      violated('one-lock-holder', `${what}, and client ${other.process} relies on token ${other.lock.token}`);
    }
    this.#holders.add(holder);
  }

  #isExempt(lease: number): boolean {
    return this.#revoked.has(lease) || (this.#cluster.counts.get(BROKEN_CLOCK) ?? 0) > 0;
  }

  /** Detects expired leases, on which no client may still rely. */
  observe(observation: Observation): void {
    if (observation.kind !== 'applied') return;
    const { group } = observation.replica;
    for (const { data } of observation.commands) {
      const { child = 0, vshards = [] } = splitOf(data) ?? {};
      for (const vshard of vshards) this.#owners.set(vshard, Math.max(child, this.#owners.get(vshard) ?? 0));
      if (this.#holders.size === 0) continue;
      const envelope = envelopeOf(data);
      if (envelope?.kind !== 'bare') continue;
      const { operation } = decodeCommand(envelope.command);
      if (operation.kind !== 'leaseExpire') continue;
      const leases = operation.leases.map(({ lease }) => lease);
      // A parent ignores the leases that a split has moved away.
      this.#expired(new Set(leases.filter((lease) => (this.#owners.get(vshardOfLease(lease)) ?? group) === group)));
    }
  }

  #expired(leases: ReadonlySet<number>): void {
    const holders = [...this.#holders].filter(({ lock }) => leases.has(lock.lease) && !this.#isExempt(lock.lease));
    // Reading a signal may end a lease, so it must wait until the command is applied.
    if (holders.length > 0) this.#cluster.director.nextTurn(() => this.#checkLossNoticed(holders));
  }

  #checkLossNoticed(holders: readonly Holder[]): void {
    for (const { process, lock } of holders) {
      if (lock.signal.aborted) continue;
      const message = `lease ${lock.lease} has ended, and client ${process} still relies on it`;
      this.#report(new InvariantViolation('lease-ends-early', message));
    }
  }

  /** Stops taking the lock. Resolves once no client holds it. */
  async stop(): Promise<void> {
    this.#end.abort();
    await Promise.all(this.#loops);
  }

  /** Kills the holder of the lock in a settled cluster. Another client must get the lock in time. */
  async probe(victim: LockClient, client: FlotillaClient): Promise<void> {
    const { lease } = await victim.client.lock(NAME, { ttlMs: this.#ttlMs });
    victim.runtime.halt();
    const [lock] = await Promise.all([this.#takeOver(client, this.#ttlMs + ABANDONED_MS), this.#changeLeaders(lease)]);
    await lock.release();
  }

  /** Keeps transferring the leadership of a lease's group, so that a time to live that restarted would end too late. */
  async #changeLeaders(lease: number): Promise<void> {
    const cluster = this.#cluster;
    for (let change = 0; change < LEADER_CHANGES; change++) {
      await delay(cluster.director, ABANDONED_MS / (LEADER_CHANGES - 1));
      const routing = cluster.readyNode()?.routing();
      const group = routing === undefined ? undefined : groupOfVshard(routing, vshardOfLease(lease));
      const voters = routing?.groups.get(group ?? 0)?.voters ?? [];
      const to = voters[change % voters.length];
      if (group !== undefined && to !== undefined) await cluster.admin.transfer(group, to).catch(() => undefined);
    }
  }

  async #takeOver(client: FlotillaClient, timeoutMs: number): Promise<Lock> {
    return await client.lock(NAME, { ttlMs: this.#ttlMs, timeoutMs }).catch((error: unknown) => {
      violated('abandoned-lease', `the lock is not free ${timeoutMs} ms after its holder died: ${String(error)}`);
    });
  }
}
