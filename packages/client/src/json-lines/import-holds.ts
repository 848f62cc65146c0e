import { isFlotillaError } from '@flotilla/errors';
import { decodeHead, timeOfTimer } from '@flotilla/machine-format/internal';
import { type Operation, putOperation, TXN_OPERATIONS_MAX } from '@flotilla/protocol';
import {
  belowLevelReason,
  fromOneByteString,
  holdsPrefix,
  LEVEL_8_COMMAND_VERSION,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { Timer } from '@flotilla/runtime';
import type { KeyCallOptions, WriteOptions } from '../data/requests.js';
import { RENEWAL_MS, SOON_MS, TTL_MS } from './hold-times.js';
import type { Entry } from './line-format.js';
import type { ImportCounts, LinesContext } from './lines-api.js';

/** The value of a hold is not empty if the lines follow a head that needs no parts. */
type Hold = readonly [head: string, value: string];

/** The key of a head in two halves, with the `~` of a mailbox between them, and the start of a suffix that matters. */
const INSTANCE_KEY = /^(_machine\/[^{~]*)~?(\{[^}]*\})(?:\/timer\/(.*)|\/(part|waits|out|got))?/;

/**
 * Holds back the work and the erasure of instances that an import writes to. A message would otherwise run before its
 * receipt has come, or change a receiver that a later line replaces. A hold costs a key, so an instance gets none if it
 * is small, has no work that is due soon, and its lines follow its head.
 *
 * It renews its leases itself. The client would give them up in an outage, and send requests for all of them at once.
 */
export class ImportHolds {
  /** Why an instance has gone without its hold, if one has. */
  gap: ImportCounts['withoutHolds'];
  readonly #context: LinesContext;
  readonly #call: KeyCallOptions;
  /** Their ids by vShard, since all keys of a lease are in one. */
  readonly #leases = new Map<number, number>();
  /** The key of the last head, if that has its whole state. */
  #smallHead = '';
  #renewal: Timer | undefined;

  constructor(context: LinesContext, options: WriteOptions) {
    const { lock: _, ...call } = options;
    this.#context = context;
    this.#call = call;
  }

  /** Resolves once the instances of these entries are held, as far as they need it. */
  async cover(entries: readonly Entry[]): Promise<void> {
    // Only keyspace 0 has machines.
    if (this.gap === 'release' || (this.#call.keyspace ?? this.#context.keyspace ?? 0) !== 0) return;
    const holds = new Map<string, string>();
    const soonMs = this.#context.runtime.wallClock() + SOON_MS;
    for (const { key, value, keyspace } of entries) {
      const [, folder, tag, timer, partOrWork] = INSTANCE_KEY.exec(toOneByteString(key)) ?? [];
      if (keyspace !== undefined || folder === undefined) continue;
      const head = folder + tag;
      if (key.length === head.length) this.#smallHead = hasParts(value) ? '' : head;
      if (head !== this.#smallHead) holds.set(head, '');
      else if (partOrWork || (timer && timeOfTimer(timer) < soonMs)) holds.set(head, 'head');
    }
    const byVshard = Map.groupBy(holds, ([head]) => vshardOfKey(fromOneByteString(head)));
    // All must have ended before a failure ends the leases.
    const results = await Promise.allSettled([...byVshard].map((ofVshard) => this.#hold(...ofVshard)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** A lease comes with its first holds, since only those tell a server that it does not count for the quota. */
  async #hold(vshard: number, holds: Hold[]): Promise<void> {
    const { leaseCalls } = this.#context;
    if (this.#renewal === undefined) this.#renewLater();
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
        await leaseCalls.txn({ kind: 'txn', compares: [], success, failure: [] }, 0, lease, this.#call, true);
      } catch (error) {
        this.gap = gapAfter(error);
        if (!granted) this.#leases.delete(vshard);
      }
    }
  }

  #renewLater(): void {
    this.#renewal = this.#context.runtime.setTimer(RENEWAL_MS, () => {
      void this.#forAll('keepAlive').then(() => {
        this.#renewal = undefined;
        if (this.#leases.size > 0) this.#renewLater();
      });
    });
  }

  /** Never rejects. Resolves to LeaseExpired if a hold has ended early. */
  async release(): Promise<Error | undefined> {
    const failure = await this.#forAll('revoke');
    this.#leases.clear();
    this.#renewal?.cancel();
    return failure;
  }

  /** Uses an eighth of the client's requests. */
  async #forAll(action: 'keepAlive' | 'revoke'): Promise<Error | undefined> {
    const { leases, limits } = this.#context;
    const waiting = [...this.#leases.values()];
    let failure: Error | undefined;
    const takeTurns = async (): Promise<void> => {
      for (let lease; (lease = waiting.pop()) !== undefined;) {
        try {
          await leases[action](lease, this.#call);
        } catch (error) {
          // The client's limits allow fewer requests at a time, so this lease is left to those that got through.
          if (isFlotillaError(error, 'Overloaded')) return void waiting.push(lease);
          if (isFlotillaError(error, 'LeaseExpired')) failure = error;
          // In an outage, each further lease would wait for a timeout of its own. They end by themselves.
          else if (action === 'revoke') return;
        }
      }
    };
    await Promise.all(waiting.slice(0, Math.ceil(limits.pendingRequestsMax / 8)).map(takeTurns));
    return failure;
  }
}

/** The reason to go on without a hold: the lines themselves may still be allowed. Throws any other error. */
function gapAfter(error: unknown): ImportCounts['withoutHolds'] {
  if (isFlotillaError(error, 'QuotaExceeded')) return 'quota';
  if (isFlotillaError(error, 'PermissionDenied') || isFlotillaError(error, 'LimitExceeded')) return 'token';
  // A new cluster reaches its level soon, so the request has waited for that.
  const { cause } = error as Error;
  const isBelowLevel =
    isFlotillaError(cause, 'NotReady') && cause.details.reason === belowLevelReason(LEVEL_8_COMMAND_VERSION);
  if (isBelowLevel || isFlotillaError(error, 'IncompatibleVersion')) return 'release';
  throw error;
}

function hasParts(head: Uint8Array): boolean {
  try {
    return decodeHead(head, 0).parts > 0;
  } catch {
    // A damaged instance is imported as it is.
    return false;
  }
}
