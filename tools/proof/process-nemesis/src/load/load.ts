import type { ClientOptions, KeyValuePair } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { sleep } from '@flotilla/fleet';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import type { Prng } from '@flotilla/runtime/virtual';
import {
  ClientHistory,
  ClientLoop,
  Counters,
  EventOrderCheck,
  KeyRing,
  type Mix,
  Watcher,
} from '@flotilla/simulator/internal';
import { HttpLoad, type HttpRun } from '../http/http-load.js';
import type { Testbed } from '../processes/testbed.js';
import { connect, type TestClient } from './test-client.js';

/** The operations of a client, and its mean pause between them. */
interface Profile {
  readonly mix: Mix;
  readonly pauseMs: number;
}

interface Watch {
  readonly watcher: Watcher;
  readonly check: EventOrderCheck;
  readonly report: (error: unknown) => void;
}

const MIXED: Profile = { mix: { get: 30, put: 32, replace: 34, delete: 4 }, pauseMs: 6 };
/** Reads as often as possible, to find a deposed leader that still serves reads. */
const READER: Profile = { mix: { get: 100 }, pauseMs: 2 };
/** Number of clients that can use all members. */
const FLOATING = 3;
const COUNTERS = 24;
const COUNTER_PAUSE_MS = 5;
/** Size of a value that fills the logs, in bytes. */
const BULK_BYTES = 256 * 1_024;
/** Number of keys for such values. */
const BULK_KEYS = 16;
/** Number of concurrent writes of such values. */
const BULK_AT_ONCE = 12;
/**
 * Request timeouts in ms: short, so that many operations overlap with a fault, but long enough to outlast some faults.
 */
const REQUEST_MS = { floating: 6_000, pinned: 2_500 };

/** Error codes that none of the faults explains. */
export const UNEXPECTED: ReadonlySet<string> = new Set([
  'Internal',
  'MalformedFrame',
  'UnexpectedResponse',
  'WrongCluster',
  'StorageCorrupt',
]);

/** Options for `Load`. */
export interface LoadOptions {
  readonly fleet: Testbed;
  /** Prefix of all keys. */
  readonly prefix: string;
  readonly random: Prng;
  /** Ends the load after the requests in progress. */
  readonly signal: AbortSignal;
  /** Ends the watches. */
  readonly watching: AbortSignal;
  /** Multiplies the pauses between requests (default 1). */
  readonly slowdown?: number;
  /**
   * A hash tag, such as `{hot}`, for all counters and every second register, so that one vShard has most of the load.
   */
  readonly hotTag?: string;
  /** Adds callers of the HTTP API. */
  readonly http?: HttpRun;
}

/** Runs the simulator's workload on real servers for one round. */
export class Load {
  readonly history: ClientHistory = new ClientHistory(() => runtime.now());
  readonly keys: KeyRing;
  readonly counters: Counters;
  readonly http: HttpLoad | undefined;
  readonly #options: LoadOptions;
  readonly #watches: Watch[] = [];
  readonly #problems: string[] = [];

  constructor(options: LoadOptions) {
    this.#options = options;
    const { prefix, hotTag = '' } = options;
    this.keys = new KeyRing(`${prefix}register/`, hotTag);
    this.counters = new Counters(`${prefix}counter/${hotTag}`);
    const shared = { history: this.history, keys: this.keys, reporter: (source: string) => this.#reporter(source) };
    this.http = options.http && new HttpLoad({ ...options, ...options.http, ...shared });
  }

  /** The number of operations by outcome, and of the events that the watches received. */
  get totals(): Readonly<Record<'operations' | 'failed' | 'indeterminate' | 'events', number>> {
    const { ok, definite, unknown } = this.history.counts;
    return {
      operations: ok + this.counters.counts.ok,
      failed: definite,
      indeterminate: unknown + this.counters.counts.unknown,
      events: this.#watches.reduce((sum, { watcher }) => sum + watcher.events, 0),
    };
  }

  /** Violations that the clients and watches found, and errors that no client should get. */
  get problems(): readonly string[] {
    const unexpected = this.history.operations.flatMap(({ process, input, outcome }) =>
      'error' in outcome && UNEXPECTED.has(outcome.error.code)
        ? [`${process}: ${input.type} of ${input.key}: ${outcome.error.message}`]
        : [],
    );
    return [...unexpected, ...this.#problems];
  }

  /** Starts the watches and then the other clients. `ended` resolves after the clients, `watched` after the watches. */
  async start(): Promise<{ readonly ended: Promise<unknown>; readonly watched: Promise<unknown> }> {
    const servers = this.#options.fleet.list.filter((server) => server.isTaken);
    const watches = await Promise.all([this.#watch('floating'), this.#watch('pinned', servers[0]?.listen)]);
    if (this.http !== undefined) watches.push(await this.http.start());
    const clients = [
      this.http?.run(),
      this.#count(),
      ...Array.from({ length: FLOATING }, (_, at) => this.#loop(`f${at}`, MIXED)),
      ...servers.map(({ listen, place }) => this.#loop(`p${place}`, MIXED, listen)),
      ...servers.map(({ listen, place }) => this.#loop(`r${place}`, READER, listen)),
    ];
    return { ended: Promise.all(clients), watched: Promise.all(watches.map(({ ended }) => ended)) };
  }

  /** Waits until the watches have caught up with the final state, and compares their events with the history. */
  async finishWatches(final: ReadonlyMap<string, KeyValuePair | undefined>): Promise<void> {
    for (const { watcher, check, report } of this.#watches) {
      check.final = final;
      try {
        await watcher.finish();
        if (!watcher.hasFailed) check.checkWrites(this.history);
      } catch (error) {
        report(error);
      }
    }
  }

  async #loop(process: string, { mix, pauseMs }: Profile, pinnedTo?: string): Promise<void> {
    const { random, signal, slowdown = 1 } = this.#options;
    const prng = random.fork(process);
    // With sessions, a write is repeated until its outcome is known. Without them it can end as indeterminate.
    const sessions = pinnedTo !== undefined && prng.chance(0.5) ? 'off' : 'on';
    await using connected = await this.#connect(signal, { sessions, attemptTimeoutMs: 500 }, pinnedTo);
    if (connected === undefined) return;
    const loop = new ClientLoop({
      client: connected.client,
      runtime,
      prng,
      history: this.history,
      process,
      keys: this.keys,
      mix,
      pauseMs: Math.ceil(pauseMs * slowdown),
      valueBytes: 0,
      timeoutsMs: [pinnedTo === undefined ? REQUEST_MS.floating : REQUEST_MS.pinned],
      signal,
      report: this.#reporter(process),
    });
    await loop.run();
  }

  async #count(): Promise<void> {
    const { signal, slowdown = 1 } = this.#options;
    await using connected = await this.#connect(signal, { attemptTimeoutMs: 1_000 });
    if (connected === undefined) return;
    await this.counters.run(connected.client, COUNTERS, { runtime, pauseMs: COUNTER_PAUSE_MS * slowdown, signal });
  }

  /** Starts a watch, which must survive all faults. With `endpoint`, it first connects to that address. */
  async #watch(name: string, endpoint?: string): Promise<{ readonly ended: Promise<void> }> {
    const { watching } = this.#options;
    const connected = await this.#connect(watching, endpoint === undefined ? {} : { endpoints: [endpoint] });
    if (connected === undefined) return { ended: Promise.resolve() };
    const check = new EventOrderCheck();
    const selector = { prefix: this.keys.prefix };
    const report = this.#reporter(`watch ${name}`);
    const watcher = new Watcher({ client: connected.client, runtime, selector, start: 'now', check, report });
    this.#watches.push({ watcher, check, report });
    if (watching.aborted) watcher.close();
    watching.addEventListener('abort', () => watcher.close());
    const ended = watcher.run().then(() => connected[Symbol.asyncDispose]());
    await Promise.race([watcher.started, ended]);
    return { ended };
  }

  #reporter(source: string): (error: unknown) => void {
    return (error) => this.#problems.push(`${source}: ${error instanceof Error ? error.message : String(error)}`);
  }

  #connect(signal: AbortSignal, options: Partial<ClientOptions>, pinnedTo?: string): Promise<TestClient | undefined> {
    return connect({ endpoints: () => this.#options.fleet.endpoints, pinnedTo, options, signal });
  }

  /**
   * Sends large values until the signal aborts. All go into the logs, but each key takes only its first. Overwrites
   * would exceed the 16 MiB of history within a second, and rightly end a watch whose server is cut off for that long.
   */
  async fillLogs(signal: AbortSignal): Promise<void> {
    const { prefix } = this.#options;
    await using connected = await this.#connect(signal, {});
    if (connected === undefined) return;
    const value = new Uint8Array(BULK_BYTES).fill(7);
    const options = { ifMissing: true, timeoutMs: 2_000, signal };
    const write = async (place: number): Promise<void> => {
      for (let round = place; !signal.aborted; round += BULK_AT_ONCE) {
        try {
          await connected.client.put(`${prefix}bulk/${round % BULK_KEYS}`, value, options);
        } catch (error) {
          if (!(error instanceof FlotillaError)) throw error;
          await sleep(50, signal);
        }
      }
    };
    await Promise.all(Array.from({ length: BULK_AT_ONCE }, (_, place) => write(place)));
  }
}
