import { type FlotillaClient, linkedAbort, pause } from '@flotilla/client/internal';
import { isFlotillaError, notReady, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import type { PointAnswer } from '@flotilla/protocol/internal';
import { backoffMs, type Runtime, type Timer } from '@flotilla/runtime/internal';
import type { OwnPages } from '@flotilla/tenants/internal';
import { listPoints } from '../reader/list-points.js';
import { type BackupRecord, type BackupState, HeldRecord, readState } from './backup-record.js';
import { BackupRuns, type BackupSource } from './backup-runs.js';
import { type BackupSettings, type BackupsReport, keyIdOf, type LogBackups } from './backup-settings.js';
import { PointRequests } from './point-requests.js';
import { keysInStore, type RecordKeys } from './record-keys.js';
import { UPKEEP_RETRY_MS } from './series-checks.js';
import { WatchedStore } from './watched-store.js';

/** How long one step may take, such as finding the moment or reading pages (ms). */
const STEP_TIMEOUT_MS = 60_000;
/** The pause of a member after a failure doubles from the first figure to the second, or to `everyMs` (ms). */
const RETRIES = { firstMs: 5_000, maxMs: 5 * 60_000 };
/** Each member reads the record at this interval, or at `everyMs` (ms). */
const WATCH_MS = 30_000;
/** A member that is asked for a point refuses if it is not the writer after so long (ms). */
const LOCK_WAIT_MS = 1_000;
/** A change of access waits so long for further ones, which then share its point (ms). */
const ACCESS_WAIT_MS = 200;

interface Member {
  readonly client: FlotillaClient;
  readonly nodeId: number;
}

export interface BackupHost {
  /** Resolves when the member belongs to a cluster. */
  readonly member: (signal: AbortSignal) => Promise<Member>;
  readonly ownPages: OwnPages;
  /** Only for a cluster of state machines over bytes. */
  readonly source?: BackupSource | undefined;
  /**
   * Calls `changed` whenever the cluster's token keys or revoked certificates differ from the stored ones, until the
   * result is called. If the stored ones are unknown, the present ones take their place.
   */
  readonly watchAccess?: (stored: Uint8Array | undefined, changed: () => void) => () => void;
  readonly runtime: Runtime;
  /** The release of the member. */
  readonly software: string;
  readonly log: LogBackups;
}

/**
 * Runs on each member that has the option. The holder of a lock writes, and all check that they can read its points.
 */
export class AutomaticBackups {
  readonly #settings: BackupSettings;
  readonly #host: BackupHost;
  readonly #store: WatchedStore;
  readonly #requests = new PointRequests();
  #watched: BackupState | undefined;
  #held: HeldRecord | undefined;
  /** `after` is the last point at that time. A later point makes the failure a thing of the past. */
  #failure: { readonly reason: string; readonly after: string | undefined } | undefined;
  #failuresInRow = 0;
  #unreadable: string | undefined;

  constructor(settings: BackupSettings, host: BackupHost) {
    this.#store = new WatchedStore(settings.place.store, host.runtime, (reason) =>
      this.#requests.answerAll(storeFailure(reason)),
    );
    this.#settings = { ...settings, place: { ...settings.place, store: this.#store } };
    this.#host = host;
  }

  /** Resolves after the abort. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#keepWriting(signal), this.#keepWatching(signal)]);
  }

  /** Begins a run, and resolves with its outcome. @throws {FlotillaError} NotReady if this member is not the writer */
  async takePoint(signal: AbortSignal): Promise<PointAnswer> {
    const { stall } = this.#store;
    if (stall !== undefined) return storeFailure(stall);
    const end = linkedAbort(signal);
    const answer = this.#requests.add(end.signal);
    void (async () => {
      do await pause(this.#host.runtime, LOCK_WAIT_MS, end.signal);
      while (this.#held !== undefined && !end.signal.aborted);
      end.abort(notReady('the member has not got the lock of the backups'));
    })();
    return await answer.finally(() => end.abort());
  }

  report(): BackupsReport {
    const { place, everyMs, retention } = this.#settings;
    const { record, notes } = this.#state ?? {};
    const hasFailed = this.#failure !== undefined && this.#failure.after === record?.lastPoint?.path;
    return {
      to: place.store.name,
      everyMs,
      isEncrypted: place.encryptionKey !== undefined,
      keyId: keyIdOf(place),
      keepMs: retention.keepMs,
      isWriter: this.#held !== undefined,
      cluster: record?.folder ?? null,
      lastGoodMs: record?.lastGoodMs ?? null,
      clockMs: Math.floor(this.#host.runtime.wallClock()),
      failure: (hasFailed ? this.#failure?.reason : lackText(record)) ?? null,
      unreadable: this.#unreadable ?? null,
      damage: notes?.damage?.message ?? null,
      pruneFailure: notes?.pruneFailure ?? null,
      erasedWithinMs: retention.seriesMs + retention.keepMs + 2 * everyMs,
    };
  }

  get #state(): BackupState | undefined {
    return this.#held === undefined ? this.#watched : { record: this.#held.current, notes: this.#held.notes };
  }

  #keysOf(client: FlotillaClient): RecordKeys {
    return this.#host.source?.keys ?? keysInStore(client);
  }

  async #keepWriting(signal: AbortSignal): Promise<void> {
    const { log } = this.#host;
    while (!signal.aborted) {
      try {
        await this.#writeUnderLock(await this.#host.member(signal), signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#failure = { reason: toFlotillaError(error).message, after: this.#state?.record.lastPoint?.path };
        this.#failuresInRow++;
        log('warn', 'backup.failed', { error });
        this.#requests.answerAll(this.#failureOf(error));
      }
      await this.#rest(Math.min(backoffMs(RETRIES, this.#failuresInRow), this.#settings.everyMs), signal);
    }
  }

  /** A request for a point ends the pause. */
  async #rest(ms: number, signal: AbortSignal): Promise<void> {
    const end = linkedAbort(signal, this.#requests.arrival);
    await pause(this.#host.runtime, ms, end.signal);
    end.abort();
  }

  /**
   * Rests between two runs. The checks of the store have their own times, since runs may be days apart. A change of
   * access ends the rest, or a restore would bring a removed key or a revoked certificate back.
   */
  async #tendFor(ms: number, runs: BackupRuns, signal: AbortSignal): Promise<void> {
    const { runtime, watchAccess } = this.#host;
    const [endsAt, end] = [runtime.now() + ms, linkedAbort(signal, this.#requests.arrival)];
    let timer: Timer | undefined;
    const unwatch = watchAccess?.(await runs.storedAccess(), () => {
      timer ??= runtime.setTimer(ACCESS_WAIT_MS, () => end.abort());
    });
    try {
      do {
        await runs.tend(end.signal);
        await pause(runtime, Math.max(0, Math.min(endsAt - runtime.now(), UPKEEP_RETRY_MS)), end.signal);
      } while (!end.signal.aborted && runtime.now() < endsAt);
    } finally {
      unwatch?.();
      timer?.cancel();
      end.abort();
    }
  }

  #failureOf(error: unknown): PointAnswer {
    const message = reasonOf(toFlotillaError(error));
    const isOfStore =
      this.#store.hasThrown(error) ||
      isFlotillaError(error, 'InvalidConfig') ||
      isFlotillaError(error, 'UnexpectedResponse') ||
      isFlotillaError(error, 'StorageCorrupt');
    return isOfStore ? storeFailure(message) : { failure: 'cluster', reason: `no point was taken: ${message}` };
  }

  /** The time is that of the listing, which differs from the recorded one after a clock was set back. */
  async #answerRequests({ folder, lastPoint }: BackupRecord, signal: AbortSignal): Promise<void> {
    if (!this.#requests.isServing) return;
    const { place } = this.#settings;
    const points = await listPoints(place, { cluster: folder, nowMs: this.#host.runtime.wallClock(), signal });
    const listed = points.find(({ path }) => path === lastPoint?.path);
    if (listed === undefined) return this.#requests.answerServed(storeFailure(`${place.store.name} does not list it`));
    const { cluster, timeMs, isComplete } = listed;
    const point = { to: place.store.name, cluster, time: new Date(timeMs).toISOString(), timeMs, isComplete };
    this.#requests.answerServed({ point });
  }

  /** A failed run gives up the lock, since another member may reach the store. Resolves if the lock is lost. */
  async #writeUnderLock({ client, nodeId }: Member, stop: AbortSignal): Promise<void> {
    const [settings, { runtime }] = [this.#settings, this.#host];
    const { everyMs } = settings;
    const keys = this.#keysOf(client);
    const lock = await keys.lock(stop);
    const end = linkedAbort(stop, lock.signal);
    const { signal } = end;
    try {
      const record = (this.#held = new HeldRecord(await readState(keys, signal), { lock, runtime, signal }));
      const parts = { ...this.#host, client, signal, timeoutMs: STEP_TIMEOUT_MS, settings, record, nodeId };
      const runs = new BackupRuns({ ...parts, onPoint: () => this.#answerRequests(record.current, signal) });
      const { lastPoint } = record.current;
      // A new store gets its first point at once.
      const isInStore = lastPoint !== undefined && (await this.#whyUnreadable(lastPoint.path, signal)) === undefined;
      const dueMs = isInStore ? lastPoint.timeMs + everyMs : 0;
      const firstRestMs = Math.min(dueMs - runtime.wallClock(), everyMs);
      if (firstRestMs > 0) await this.#tendFor(firstRestMs, runs, signal);
      while (!signal.aborted) {
        const startedAt = runtime.now();
        this.#requests.beginRun();
        const wasFull = await runs.run();
        [this.#failure, this.#failuresInRow] = [undefined, 0];
        const tookMs = runtime.now() - startedAt;
        // Runs that take long must leave the members at least half of the time.
        await this.#tendFor(Math.max(everyMs - tookMs, wasFull ? 0 : tookMs), runs, signal);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      [this.#watched, this.#held] = [this.#state, undefined];
      end.abort();
      await lock.release();
    }
  }

  async #keepWatching(signal: AbortSignal): Promise<void> {
    const { everyMs } = this.#settings;
    let lastRead: string | undefined;
    for (; !signal.aborted; await pause(this.#host.runtime, Math.min(WATCH_MS, everyMs), signal)) {
      try {
        this.#watched = await readState(this.#keysOf((await this.#host.member(signal)).client), signal);
      } catch {
        continue;
      }
      const path = this.#watched.record.lastPoint?.path;
      if (path === undefined || path === lastRead) continue;
      this.#unreadable = await this.#whyUnreadable(path, signal);
      lastRead = this.#unreadable === undefined ? path : undefined;
    }
  }

  #whyUnreadable(path: string, signal: AbortSignal): Promise<string | undefined> {
    const { store } = this.#settings.place;
    return store.get(path, signal, { offset: 0, length: 1 }).then(
      (bytes) => (bytes === undefined ? `it does not find the last point in ${store.name}` : undefined),
      (error: unknown) => toFlotillaError(error).message,
    );
  }
}

function storeFailure(cause: string): PointAnswer {
  return { failure: 'store', reason: `the point was not stored: ${cause}` };
}

function lackText(record: BackupRecord | undefined): string | undefined {
  const { lackedCount = 0, lacked = [] } = record?.lastPoint ?? {};
  if (lackedCount === 0) return undefined;
  const more = lackedCount > lacked.length ? ` and ${lackedCount - lacked.length} more` : '';
  return `no member has a good copy of ${lacked.join(', ')}${more}`;
}
