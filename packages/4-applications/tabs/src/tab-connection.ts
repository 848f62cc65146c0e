import type { BasicCalls } from '@flotilla/client/internal';
import { type FlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { delay, onAbort } from '@flotilla/runtime';
import type { TabActivity } from './tab-activity.js';
import { CONNECT_TIMEOUT_MS, connectToReplicas, REPLICAS, type TabNetwork } from './tab-channels.js';

/** A replica counts as failed for this long, in ms. One that keeps failing does so again sooner. */
const FAILED_MS = 10_000;
/** After one replica has failed, the others must answer within this time, in ms. */
const PROBE_MS = 5_000;
/** Any key will do. */
const PROBED_KEY = 'probe';
/** Pause after a failed attempt to reach the replicas, in ms. */
const RETRY_MS = 1_000;

/** A time during which calls are served in one way. */
export interface Service {
  /** Aborts at the end of that time, with the failure that ended it. */
  readonly ended: AbortSignal;
  /** Why commands are refused; undefined if they are not. */
  readonly failure?: FlotillaError;
  /** Rejects if not even reads are served. */
  client(): BasicCalls | Promise<BasicCalls>;
}

/** Options for `TabConnection`. */
export interface TabConnectionOptions {
  readonly network: TabNetwork;
  readonly activity: TabActivity;
  readonly openCopy: (closed: AbortSignal) => Promise<BasicCalls>;
  /** Its reason is the error of all later calls. */
  readonly closed: AbortSignal;
}

/** A page's client of the replicas. While most of them fail, it refuses calls with their error instead of a timeout. */
export class TabConnection {
  readonly #options: TabConnectionOptions;
  readonly #failedAtMs = new Map<number, number>();
  #client: BasicCalls | undefined;
  #ended = new AbortController();
  #service: Service;
  #isReaching = false;
  #hasFailed = false;

  constructor(options: TabConnectionOptions) {
    this.#options = options;
    this.#service = this.#starting(this.#ended.signal);
    onAbort(options.closed, () => this.#refuse(toFlotillaError(options.closed.reason)));
  }

  /** Connects, unless that has begun already. */
  start(): void {
    if (this.#client === undefined) this.#reachReplicas();
  }

  get service(): Service {
    return this.#service;
  }

  /** A replica has failed, in any tab. */
  replicaFailed(replica: number, failure: FlotillaError): void {
    const nowMs = this.#options.network.runtime.now();
    const isRepeated = this.#failedAtMs.has(replica);
    this.#failedAtMs.set(replica, nowMs);
    const failed = [...this.#failedAtMs.values()].filter((atMs) => nowMs - atMs < FAILED_MS);
    if (failed.length > REPLICAS.length / 2) this.#fail(failure);
    // One that keeps failing is enough if it is the only voter so far, or if another one is blocked.
    else if (isRepeated)
      this.#probe().catch(() => {
        if (this.#failedAtMs.has(replica)) this.#fail(failure);
      });
  }

  async #probe(): Promise<void> {
    if (this.#client === undefined) await delay(this.#options.network.runtime, PROBE_MS);
    if (this.#client === undefined) throw notReady('no replica answers');
    await this.#client.get(PROBED_KEY, { timeoutMs: PROBE_MS });
  }

  /** The failures so far were those of other code. */
  codeChanged(): void {
    this.#failedAtMs.clear();
    if (this.#hasFailed) this.#serve((ended) => this.#starting(ended));
    this.#hasFailed = false;
  }

  /** Until the replicas have answered or failed, reads wait for the next service. */
  #starting(ended: AbortSignal): Service {
    const next = new Promise<void>((resolve) => onAbort(ended, resolve));
    return {
      ended,
      failure: notReady('the replicas are starting'),
      client: () => next.then(() => this.#service.client()),
    };
  }

  /** Whether the replicas have failed, and have not answered since. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  #fail(failure: FlotillaError): void {
    if (this.#hasFailed) return;
    this.#refuse(failure);
    this.#reachReplicas();
  }

  #refuse(failure: FlotillaError): void {
    this.#hasFailed = true;
    let copy: Promise<BasicCalls> | undefined;
    this.#serve((ended) => ({
      ended,
      failure,
      client: () =>
        failure.code === 'StorageFull' && !ended.aborted
          ? (copy ??= this.#options.openCopy(ended))
          : Promise.reject(failure),
    }));
  }

  #serve(serviceUntil: (ended: AbortSignal) => Service): void {
    const previous = this.#ended;
    this.#ended = new AbortController();
    this.#service = serviceUntil(this.#ended.signal);
    previous.abort(this.#service.failure);
  }

  #reachReplicas(): void {
    if (this.#isReaching) return;
    this.#isReaching = true;
    const { network, activity, closed } = this.#options;
    void activity.during(async () => {
      while (!closed.aborted) {
        try {
          const client = (this.#client ??= await connectToReplicas(network, closed));
          // A linearizable read shows that a leader has been elected, has written, and has applied its log.
          await client.get(PROBED_KEY, { timeoutMs: CONNECT_TIMEOUT_MS });
          closed.throwIfAborted();
          this.#isReaching = false;
          this.#hasFailed = false;
          this.#failedAtMs.clear();
          return this.#serve((ended) => ({ ended, client: () => client }));
        } catch (error) {
          this.#fail(toFlotillaError(error));
          await delay(network.runtime, RETRY_MS);
        }
      }
    });
  }
}
