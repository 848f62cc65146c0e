import { isFlotillaError } from '@flotilla/errors';
import { decodeHead, timeOfTimer } from '@flotilla/machine-format/internal';
import { fromOneByteString, holdsPrefix, toOneByteString } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay, type Timer } from '@flotilla/runtime';
import { IMPORT_HOLDS_LEVEL } from '@flotilla/wire/internal';
import type { KeyCallOptions, WriteOptions } from '../data/requests.js';
import { RENEWAL_MS, ROOM_POLL_MS, ROOM_WAIT_MS, SOON_MS, TTL_MS } from './hold-times.js';
import type { Entry } from './line-format.js';
import type { ImportCounts, LinesContext } from './lines-api.js';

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
  /** By vShard, since all keys of a lease are in one. */
  readonly #leases = new Map<number, Promise<{ readonly id: number }>>();
  /** The key of the last head, if that has its whole state. */
  #smallHead = '';
  #renewal: Timer | undefined;
  /** Whether a lease was granted, which takes room in the quota. */
  #takesRoom = false;
  /** The release that has made room for the lines. No instance is held after it. */
  #givingWay: Promise<unknown> | undefined;

  constructor(context: LinesContext, options: WriteOptions) {
    const { lock: _, ...call } = options;
    this.#context = context;
    this.#call = call;
  }

  /** Resolves once the instances of these entries are held, as far as they need it. */
  async cover(entries: readonly Entry[]): Promise<void> {
    // Only keyspace 0 has machines.
    if (this.#givingWay || (this.#call.keyspace ?? this.#context.keyspace ?? 0) !== 0) return;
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
    await Promise.all([...holds].map(([head, value]) => this.#hold(holdsPrefix(head), value)));
    if (holds.size > 0 && this.#context.links.open().some(({ level }) => level < IMPORT_HOLDS_LEVEL))
      this.gap ??= 'release';
  }

  /** Writes a line. If it finds the quota full, all holds end, and it waits for the room that they took. */
  async withRoom<T>(write: () => Promise<T>): Promise<T> {
    for (let waitedMs = 0; ; waitedMs += ROOM_POLL_MS) {
      try {
        return await write();
      } catch (error) {
        if (!this.#takesRoom || !isFlotillaError(error, 'QuotaExceeded') || waitedMs >= ROOM_WAIT_MS) throw error;
      }
      this.gap = 'quota';
      await (this.#givingWay ??= this.release());
      await delay(this.#context.runtime, ROOM_POLL_MS);
    }
  }

  /** @param value Not empty if the lines follow a head that needs no parts */
  async #hold(prefix: string, value: string): Promise<void> {
    const { store, leases } = this.#context;
    const key = fromOneByteString(prefix);
    const vshard = vshardOfKey(key);
    const lease = this.#leases.get(vshard) ?? leases.grant({ ...this.#call, key, ttlMs: TTL_MS });
    this.#leases.set(vshard, lease);
    if (this.#renewal === undefined) this.#renewLater();
    try {
      const { id } = await lease;
      this.#takesRoom = true;
      await store.put(fromOneByteString(prefix + id), value, { ...this.#call, lease: id });
    } catch (error) {
      // A full quota, or a token for one instance, may still allow the lines themselves.
      if (isFlotillaError(error, 'QuotaExceeded')) this.gap = 'quota';
      else if (isFlotillaError(error, 'PermissionDenied')) this.gap = 'token';
      else throw error;
    }
  }

  #renewLater(): void {
    this.#renewal = this.#context.runtime.setTimer(RENEWAL_MS, () => {
      void this.#forAll('keepAlive').then(() => this.#leases.size > 0 && this.#renewLater());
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
      while (waiting.length > 0) {
        // `#hold` has dealt with the error of a grant.
        const lease = await waiting.pop()?.catch(() => undefined);
        try {
          if (lease) await leases[action](lease.id, this.#call);
        } catch (error) {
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

function hasParts(head: Uint8Array): boolean {
  try {
    return decodeHead(head, 0).parts > 0;
  } catch {
    // A damaged instance is imported as it is.
    return false;
  }
}
