import { utf8Decode } from '@flotilla/bytes/internal';
import type { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { Command } from '@flotilla/protocol';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { LockClient } from './kv-lock-clients.js';

/** The longest pause between two steps of a loop, in virtual ms. */
const PAUSE_MS_MAX = 10_000;
const LOCK_TTL_MS = 4_000;
/** The prefix of the job that moves from key to key, and so from group to group. */
const MOVING = 'moving ';
/** The value of a guarded write is this, and the fencing token. All have one length, so a full quota admits most. */
const TOKEN = 'token ';

const padded = (number: number): string => String(number).padStart(16, '0');

/** Two clients that use what a job queue needs: named keyspaces, atomic ranges, and writes under a lock. */
export class KvQueueClients {
  /** The checks that were made. */
  readonly counts: Record<'keyspaces' | 'atomicRanges' | 'guardedWrites', number> = {
    keyspaces: 0,
    atomicRanges: 0,
    guardedWrites: 0,
  };
  readonly #cluster: SimulatedCluster;
  readonly #prng: Prng;
  readonly #signal: AbortSignal;
  /** A drop with an unknown outcome may take effect at any time, so its name is not used again. */
  #generation = 0;
  #jobs = 0;
  #moves = 0;
  /** The fencing token of the last holder that has started. */
  #lastToken = 0;

  constructor(cluster: SimulatedCluster, prng: Prng, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#signal = signal;
  }

  /** Runs until the signal aborts. Rejects with the first violation. */
  async run(one: LockClient, other: LockClient): Promise<void> {
    await Promise.all([
      this.#repeat(() => this.#shareKeyspace(one.client, other.client)),
      this.#repeat(() => this.#moveJob(one.client, other.client)),
      this.#repeat(() => together(this.#work(one, other.client), this.#work(other, one.client))),
    ]);
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#signal.aborted) {
      if (this.#cluster.readyNode() !== undefined) await together(step());
      await this.#pause(PAUSE_MS_MAX);
    }
  }

  #pause(maxMs: number): Promise<void> {
    return delay(this.#cluster.director, this.#prng.integer(0, maxMs), this.#signal).catch(() => undefined);
  }

  get #name(): string {
    return `jobs-${this.#generation}`;
  }

  /** Clients that race to create a keyspace get the same one, and nothing survives its drop. */
  async #shareKeyspace(one: FlotillaClient, other: FlotillaClient): Promise<void> {
    const name = this.#name;
    const [mine, yours] = [one.keyspace(name), other.keyspace(name)];
    const [first, second] = [`job ${this.#jobs++}`, `job ${this.#jobs++}`];
    await Promise.all([mine.put(first, 'job'), yours.put(second, 'job')]);
    const pairs = await Promise.all([yours.get(first), mine.get(second)]);
    if (pairs.includes(undefined)) violated('one-keyspace', `a client misses what another has written to ${name}`);
    this.counts.keyspaces++;
    await this.#pause(PAUSE_MS_MAX);
    await despiteQuota('expire', mine.expire(first, Infinity));
    if (this.#prng.chance(0.6)) return;
    this.#generation++;
    await despiteQuota('a drop', one.keyspaces.drop(name));
    if ((await yours.get(first)) !== undefined)
      violated('dropped-keyspace', `${first} has survived the drop of ${name}`);
  }

  /** The job gets its new key before it loses the old one, so it exists at every moment. */
  async #moveJob(mover: FlotillaClient, reader: FlotillaClient): Promise<void> {
    const move = async (): Promise<void> => {
      const key = MOVING + padded(this.#moves + 1);
      await mover.put(key, 'job');
      this.#moves++;
      await despiteQuota('a delete', mover.delete({ key: MOVING, end: key }));
    };
    const read = async (): Promise<void> => {
      if (this.#moves === 0) return;
      await this.#pause(20);
      const { kvs } = await reader.range({ prefix: MOVING }, { atomic: true });
      if (kvs.length === 0) violated('atomic-range', 'an atomic range has missed a job that moved between groups');
      this.counts.atomicRanges++;
    };
    await together(move(), read());
  }

  /** Writes under a lock, which an operator may revoke at the same time, or earlier while the holder is paused. */
  async #work({ client, runtime }: LockClient, operator: FlotillaClient): Promise<void> {
    const lock = await despiteQuota('a lock', client.lock('queue', { ttlMs: LOCK_TTL_MS, signal: this.#signal }));
    this.#lastToken = Math.max(this.#lastToken, lock.token);
    const place = this.#prng.chance(0.5) ? client : client.keyspace(this.#name);
    // A key with the hash tag of its lock needs no permit.
    const key = this.#prng.pick(['guarded', '{lock/queue} guarded']);
    const write = (): Promise<unknown> => place.put(key, TOKEN + padded(lock.token), { lock });
    try {
      await despiteQuota('a delete under a lock', place.delete('done', { lock }));
      const fate = this.#prng.pick(['kept', 'revoked', 'paused']);
      const revoking = fate === 'kept' ? together() : together(operator.leases.revoke(lock.lease));
      if (fate === 'paused') {
        runtime.pause();
        await this.#pause(LOCK_TTL_MS / 2);
        runtime.resume();
      }
      await together(write(), revoking);
    } finally {
      await lock.release();
    }
  }

  /** Call it when a command is first applied with success. @throws {InvariantViolation} */
  applied({ operation }: Command): void {
    const value = operation.kind === 'put' ? utf8Decode(operation.value) : '';
    if (!value.startsWith(TOKEN)) return;
    const token = Number(value.slice(TOKEN.length));
    this.counts.guardedWrites++;
    if (token >= this.#lastToken) return;
    violated('guarded-write', `a write under token ${token} was applied after holder ${this.#lastToken} had started`);
  }
}

/** Waits for all steps. Under faults any request may fail, which ends its step. */
async function together(...steps: Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(steps)) {
    if (outcome.status === 'fulfilled') continue;
    if (!isFlotillaError(outcome.reason) || outcome.reason.code === 'InvalidArgument') throw outcome.reason;
  }
}

function despiteQuota<T>(what: string, request: Promise<T>): Promise<T> {
  return request.catch((error: unknown) => {
    if (isFlotillaError(error, 'QuotaExceeded')) violated('full-cluster-drains', `${what} failed: ${error.message}`);
    throw error;
  });
}
