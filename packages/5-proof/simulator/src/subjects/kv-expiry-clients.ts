import { utf8Decode } from '@flotilla/bytes/internal';
import { compare, type FlotillaClient, op } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { OperationAnswer } from '@flotilla/protocol';
import type { CheckOptions, Operation } from '@flotilla/linearizability';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { drawLogUniform } from '../faults/define-fault.js';
import { violated } from '../invariants/invariant.js';
import type { ClientHistory } from '../workload/client-history.js';
import { expiringNumbers, type NumberInput, type NumberOutput } from '../workload/expiring-numbers.js';
import { checkLinearizable } from '../workload/linearizable.js';
import { mark } from '../workload/operation-mark.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { AppliedCommands } from './applied-commands.js';
import type { ExpiredKey } from './reference-store.js';
import type { ExpiryCounts } from './subject.js';

const TTL_MS_MIN = 50;
const TTL_MS_MAX = 25_600;
/** In a settled cluster, a key ends at most this long after the time that it has left, in ms. */
const LATE_MS = 3_000;
/** Interval between new keys that nobody touches again, so that they live through splits and elections (ms). */
const LEFT_ALONE_MS = 3_000;
const TIMEOUTS_MS = [300, 2_000, 10_000];
const SETTLED_TIMEOUT_MS = 60_000;
const TYPES = ['get', 'get', 'get', 'put', 'put', 'add', 'add', 'add', 'min', 'max', 'addIf', 'expire'] as const;
const RELATIONS = ['<', '<=', '=', '!=', '>=', '>'] as const;

/** Options for `KvExpiryClients`. */
export interface KvExpiryClientsOptions {
  readonly cluster: SimulatedCluster;
  /** The number of keys that the clients contend for. */
  readonly keys: number;
  /** Provides the instants and the numbers of operations, which all clients of a run share. */
  readonly history: Pick<ClientHistory, 'now' | 'nextNumber'>;
  readonly applied: AppliedCommands;
}

/** A request, and what it is in the terms of the model. */
interface Request {
  /** Identifies the command in the log. A read and `expire` cannot carry one. */
  readonly number?: number;
  readonly input: NumberInput;
  send(client: FlotillaClient, limits: { readonly timeoutMs: number }): Promise<NumberOutput>;
}

interface FailedWrite extends Pick<Request, 'number' | 'input'> {
  readonly process: string;
  readonly callAt: number;
  readonly outcome: 'definite' | 'unknown';
}

/**
 * Clients of keys that hold numbers and expire. Their history, with a step for each key that a checkpoint deleted, must
 * be linearizable. So no key ends early or at a time that was replaced, and each add counts once.
 */
export class KvExpiryClients {
  readonly counts: Record<keyof ExpiryCounts, number> = { keys: 0, afterLeaderChange: 0, afterSplit: 0 };
  operations = 0;
  readonly #options: KvExpiryClientsOptions;
  readonly #history: Operation<NumberInput, NumberOutput>[] = [];
  readonly #failed: FailedWrite[] = [];
  /** The value that was last seen of each key, so that numeric compares also meet equal numbers. */
  readonly #seen = new Map<string, number>();
  #contended: readonly string[];
  #leftAloneAtMs = 0;

  constructor(options: KvExpiryClientsOptions) {
    this.#options = options;
    this.#contended = Array.from({ length: options.keys }, (_, at) => `number ${at}`);
    options.applied.onExpired = (expired) => this.#expired(expired);
  }

  /** Runs random operations one after another, until the signal aborts. */
  async run(
    client: FlotillaClient,
    loop: { runtime: Runtime; prng: Prng; process: string; pauseMs: number; signal: AbortSignal },
  ): Promise<void> {
    const { runtime, prng, process, pauseMs, signal } = loop;
    while (!signal.aborted) {
      await delay(runtime, prng.integer(1, 2 * pauseMs));
      await this.#call(client, process, this.#draw(prng), prng.pick(TIMEOUTS_MS)).catch((error: unknown) => {
        if (!isFlotillaError(error)) throw error;
      });
    }
  }

  #draw(prng: Prng): Request {
    const number = this.#options.history.nextNumber();
    const nowMs = this.#options.cluster.director.now();
    if (nowMs >= this.#leftAloneAtMs + LEFT_ALONE_MS) {
      this.#leftAloneAtMs = nowMs;
      return this.#put(`alone ${number}`, number, prng.integer(1_000, TTL_MS_MAX), false);
    }
    const key = prng.pick(this.#contended);
    const ttlMs = prng.chance(0.8) ? drawLogUniform(prng, TTL_MS_MIN, TTL_MS_MAX) : undefined;
    const keepTtl = prng.chance(0.5);
    const expiry = { endsAt: this.#endOf(ttlMs), keepTtl };
    const options = { keepTtl, ...(ttlMs === undefined ? {} : { ttlMs }) };
    const operand = prng.chance(0.3) ? -number : number;
    const type = prng.pick(TYPES);
    switch (type) {
      case 'get':
        return read(key);
      case 'put':
        // A put that only keeps an expiry is refused if its key has expired.
        return this.#put(key, number, ttlMs, keepTtl && ttlMs !== undefined);
      case 'expire':
        return {
          input: { type, key, endsAt: expiry.endsAt },
          send: (client, limits) => client.expire(key, ttlMs ?? Infinity, limits),
        };
      case 'addIf': {
        const [relation, bound] = [prng.pick(RELATIONS), this.#seen.get(key) ?? 0];
        const compares = [mark(key, number), compare(key, 'value', relation, bound)];
        const txn = { compares, success: [op.add(key, operand, options)] };
        return {
          number,
          input: { type, key, relation, bound, operand, ...expiry },
          send: async (client, limits) => (await client.txn(txn, limits)).succeeded,
        };
      }
      default:
        return {
          number,
          input: { type, key, operand, ...expiry },
          send: (client, limits) => client[type](key, operand, { ...options, ...limits }),
        };
    }
  }

  #put(key: string, number: number, ttlMs: number | undefined, keepTtl: boolean): Request {
    const options = { keepTtl, ...(ttlMs === undefined ? {} : { ttlMs }) };
    return {
      number,
      input: { type: 'put', key, operand: number, endsAt: this.#endOf(ttlMs), keepTtl },
      send: (client, limits) => client.put(key, String(number), { ...options, ...limits }).then(() => null),
    };
  }

  /** The earliest time at which a key may end, if its write is sent now. */
  #endOf(ttlMs = Infinity): number {
    return this.#options.cluster.fastestClock.now() + ttlMs;
  }

  /** Sends a request and records its outcome. Rejects as the request does. */
  async #call(client: FlotillaClient, process: string, request: Request, timeoutMs: number): Promise<NumberOutput> {
    const { now } = this.#options.history;
    const { input } = request;
    const callAt = now();
    this.operations++;
    try {
      const output = await request.send(client, { timeoutMs });
      this.#history.push({ process, input, output, callAt, returnAt: now() });
      this.#seen.set(input.key, typeof output === 'number' ? output : (this.#seen.get(input.key) ?? 0));
      return output;
    } catch (error) {
      if (isFlotillaError(error) && input.type !== 'get') {
        this.#failed.push({ ...request, process: `${process}#${callAt}`, callAt, outcome: error.outcome });
        // Each write that stays indeterminate doubles the checker's work, so its key is replaced.
        if (request.number === undefined && error.outcome === 'unknown') {
          this.#contended = this.#contended.map((key) => (key === input.key ? `number since ${callAt}` : key));
        }
      }
      throw error;
    }
  }

  #expired({ key, afterLeaderChange, afterSplit }: ExpiredKey): void {
    const at = this.#options.history.now();
    const { fastestClock, wrongWallClocks } = this.#options.cluster;
    const input = { type: 'end', key, atMs: fastestClock.now() + wrongWallClocks.earlyMs } as const;
    this.#history.push({ process: 'checkpoints', input, output: null, callAt: at, returnAt: at });
    this.counts.keys++;
    if (afterLeaderChange) this.counts.afterLeaderChange++;
    if (afterSplit) this.counts.afterSplit++;
  }

  /**
   * Checks that all keys end in time, and then the history. Call it once the cluster has settled.
   *
   * @returns The number of keys whose histories the checker could not decide
   */
  async check(client: FlotillaClient, options: CheckOptions): Promise<number> {
    const last = this.#put('last', this.#options.history.nextNumber(), 1_000, false);
    await this.#call(client, 'prober', last, SETTLED_TIMEOUT_MS);
    await Promise.all([...this.#keys()].map((key) => this.#checkEnds(client, key)));
    const history = [...this.#history, ...this.#failed.flatMap((write) => this.#resolve(write))];
    const { undecided, violation } = checkLinearizable(expiringNumbers, history, options);
    if (violation !== undefined) throw violation;
    return undecided.length;
  }

  #keys(): Set<string> {
    return new Set([...this.#history, ...this.#failed].map(({ input }) => input.key));
  }

  async #checkEnds(client: FlotillaClient, key: string): Promise<void> {
    const leftMs = (await client.get(key, { withTtl: true, timeoutMs: SETTLED_TIMEOUT_MS }))?.ttlMs;
    if (leftMs !== undefined) {
      if (leftMs > TTL_MS_MAX) violated('key-ends-late', `${key} has ${leftMs} ms left, more than any write gave it`);
      await delay(this.#options.cluster.director, leftMs + LATE_MS);
      // The read would have a due key deleted, so look first whether the leader has done that on its own.
      const isStored = this.#options.applied.stores.some(
        (store) => store.departureOf(key) === undefined && store.at(key, store.revision) !== undefined,
      );
      if (isStored)
        violated('key-ends-late', `${key} had ${leftMs} ms left, and is still stored ${LATE_MS} ms after that`);
    }
    const pair = await this.#call(client, `prober ${key}`, read(key), SETTLED_TIMEOUT_MS);
    if (leftMs === undefined || pair === null) return;
    violated('key-ends-late', `${key} had ${leftMs} ms left, and still exists ${LATE_MS} ms after that`);
  }

  /** The logs of a settled cluster say what became of a write that failed, if they can identify it. */
  #resolve({ number, process, input, callAt, outcome }: FailedWrite): Operation<NumberInput, NumberOutput>[] {
    if (number === undefined) return outcome === 'unknown' ? [{ process, input, callAt, indeterminate: true }] : [];
    const applied = this.#options.applied.find(number);
    if (applied === undefined) return [];
    if (outcome === 'definite') {
      const command = `command ${applied.index} of group ${applied.group}`;
      violated(
        'definite-failure',
        `operation ${number} of ${process} definitely failed, but was applied as ${command}`,
      );
    }
    return [{ process, input, callAt, output: outputOf(applied.answer), returnAt: applied.at }];
  }
}

function read(key: string): Request {
  return {
    input: { type: 'get', key },
    send: async (client, limits) => {
      const pair = await client.get(key, { ...limits, withTtl: true });
      return pair === undefined ? null : { value: Number(pair.text()), expires: pair.ttlMs !== undefined };
    },
  };
}

/** The output that the client would have received. */
function outputOf(answer: OperationAnswer): NumberOutput {
  if (answer.kind === 'txn') return answer.succeeded;
  return answer.kind === 'number' ? Number(utf8Decode(answer.value)) : null;
}
