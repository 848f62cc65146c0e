import { FlotillaError, isFlotillaError, reasonOf } from '@flotilla/errors/internal';
import { decodeHead, timeOfTimer } from '@flotilla/machine-format/internal';
import {
  fromOneByteString,
  holdsPrefix,
  type Operation,
  putOperation,
  toOneByteString,
  TXN_OPERATIONS_MAX,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay, type Timer } from '@flotilla/runtime';
import type { KeyCallOptions } from '../data/requests.js';
import { BUSY_PAUSE_MS, RATE_WAIT_MS_MAX, RENEWAL_MS, SOON_MS, TTL_MS } from './hold-times.js';
import type { Entry } from './line-format.js';
import type { LinesContext } from './lines-api.js';

/** The value of a hold is not empty if the lines follow a head that needs no parts. */
type Hold = readonly [head: string, value: string];

/** The key of a head in two halves, with the `~` of a mailbox between them, and the start of a suffix that matters. */
const INSTANCE_KEY = /^(_machine\/[^{~]*)~?(\{[^}]*\})(?:\/timer\/(.*)|\/(part|waits|out|got))?/;

/**
 * Holds back the work and the erasure of instances that an import writes to. A message would otherwise run before its
 * receipt has come, or change a receiver that a later line replaces. A hold costs a key, so an instance gets none if it
 * is small, has no work that is due soon, and its lines follow its head.
 *
 * It renews its leases itself. The client would give them up in an outage.
 */
export class ImportHolds {
  /** Whether any entry was that of an instance. */
  hasInstances = false;
  readonly #context: LinesContext;
  readonly #call: KeyCallOptions;
  /** Their ids by vShard, since all keys of a lease are in one. */
  readonly #leases = new Map<number, number>();
  /** The key of the last head, if that has its whole state. */
  #smallHead = '';
  #renewal: Timer | undefined;
  /** The pause of the request that was refused last. */
  #pause: Promise<void> | undefined;

  constructor(context: LinesContext, call: KeyCallOptions) {
    this.#context = context;
    this.#call = call;
  }

  /** Resolves once the instances of these entries are held, as far as they need it. */
  async cover(entries: readonly Entry[]): Promise<void> {
    // Only keyspace 0 has machines.
    if ((this.#call.keyspace ?? this.#context.keyspace ?? 0) !== 0) return;
    const holds = new Map<string, string>();
    const soonMs = this.#context.runtime.wallClock() + SOON_MS;
    for (const { key, value, keyspace } of entries) {
      const [, folder, tag, timer, partOrWork] = INSTANCE_KEY.exec(toOneByteString(key)) ?? [];
      if (keyspace !== undefined || folder === undefined) continue;
      this.hasInstances = true;
      const head = folder + tag;
      if (key.length === head.length) this.#smallHead = hasParts(value) ? '' : head;
      if (head !== this.#smallHead) holds.set(head, '');
      else if (partOrWork || (timer && timeOfTimer(timer) < soonMs)) holds.set(head, 'head');
    }
    const byVshard = Map.groupBy(holds, ([head]) => vshardOfKey(fromOneByteString(head)));
    // All must have ended before a failure ends the leases.
    const writes = [...byVshard].map((ofVshard) => this.#hold(...ofVshard));
    await Promise.allSettled(writes);
    await Promise.all(writes);
  }

  /** A lease comes with its first holds, since only those tell a server that it does not count for the quota. */
  async #hold(vshard: number, holds: Hold[]): Promise<void> {
    const { leaseCalls } = this.#context;
    this.#renewal ??= this.#renewLater();
    while (holds.length > 0) {
      const granted = this.#leases.get(vshard);
      const lease = granted ?? leaseCalls.newId(0, vshard);
      const success: Operation[] = granted ? [] : [{ kind: 'leaseGrant', lease, ttlMs: TTL_MS }];
      for (const [head, value] of holds.splice(0, TXN_OPERATIONS_MAX - 1)) {
        const put = putOperation(fromOneByteString(holdsPrefix(head) + lease), fromOneByteString(value), { lease });
        // With this mark, a cluster whose leaders may know no holds refuses the command.
        success.push({ ...put, isOfMachine: true });
      }
      this.#leases.set(vshard, lease);
      try {
        await this.patiently(() =>
          leaseCalls.txn({ kind: 'txn', compares: [], success, failure: [] }, 0, lease, this.#call),
        );
      } catch (error) {
        if (!isRefusal(error)) throw error;
        if (!granted) this.#leases.delete(vshard);
        throw holdRefused(error);
      }
    }
  }

  #renewLater(): Timer {
    const { runtime, leaseCalls } = this.#context;
    const renew = async (): Promise<void> => {
      const byGroup = Map.groupBy(this.#leases.values(), (lease) => leaseCalls.groupOf(0, lease));
      await this.#inTurns([...byGroup.values()], (leases) =>
        // The next round makes up for a request that fails.
        this.patiently(() => leaseCalls.keepAlive(0, leases, this.#call)).catch(() => undefined),
      );
      this.#renewal = this.#leases.size > 0 ? this.#renewLater() : undefined;
    };
    return runtime.setTimer(RENEWAL_MS, () => void renew());
  }

  /** Never rejects. Resolves to LeaseExpired if a hold has ended early. */
  async release(): Promise<Error | undefined> {
    let failure: Error | undefined;
    await this.#inTurns([...this.#leases.values()], (lease) =>
      this.patiently(() => this.#context.leaseCalls.revoke(0, lease, this.#call)).catch((error: unknown) => {
        // In an outage, each further lease would wait for a timeout of its own. They end by themselves.
        if (!isFlotillaError(error, 'LeaseExpired')) throw error;
        failure = error;
      }),
    );
    this.#leases.clear();
    this.#renewal?.cancel();
    return failure;
  }

  /** Uses an eighth of the client's requests, and one less after each failure. */
  async #inTurns<T>(waiting: T[], send: (item: T) => Promise<unknown>): Promise<void> {
    const takeTurns = async (): Promise<void> => {
      while (waiting.length > 0) await send(waiting.pop() as T);
    };
    await Promise.allSettled(waiting.slice(0, Math.ceil(this.#context.limits.pendingRequestsMax / 8)).map(takeTurns));
  }

  /** Holds and lines share the limits of the client. While there are holds, a request that those refuse is repeated. */
  async patiently<T>(send: () => Promise<T>): Promise<T> {
    const { runtime } = this.#context;
    for (const deadline = runtime.now() + RENEWAL_MS; ; this.#pause = delay(runtime, BUSY_PAUSE_MS)) {
      // New requests line up behind a refused one. Else the lines could keep a renewal from the client's only request.
      await this.#pause;
      try {
        return await send();
      } catch (error) {
        if (!isBriefRefusal(error) || this.#leases.size === 0 || runtime.now() >= deadline) throw error;
      }
    }
  }
}

/** Whether a limit has kept a request from doing anything, and may have room for it soon. */
function isBriefRefusal(error: unknown): boolean {
  if (!isFlotillaError(error, 'Overloaded')) return false;
  return error.outcome === 'definite' && (error.details.retryAfterMs ?? 0) <= RATE_WAIT_MS_MAX;
}

function isRefusal(error: unknown): error is FlotillaError {
  return isFlotillaError(error) && ['QuotaExceeded', 'PermissionDenied', 'LimitExceeded'].includes(error.code);
}

/** The lines themselves may be allowed. But without its hold, an instance could lose messages and timers. */
function holdRefused(cause: FlotillaError): FlotillaError {
  const { code, details } = cause;
  const message = `an instance cannot be held during its import: ${reasonOf(cause)}`;
  return new FlotillaError(code, { message, details, cause });
}

function hasParts(head: Uint8Array): boolean {
  try {
    return decodeHead(head, 0).parts > 0;
  } catch {
    // A damaged instance is imported as it is.
    return false;
  }
}
