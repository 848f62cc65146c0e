import { fromOneByteString, holdKeyOf, toOneByteString } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { WriteOptions } from '../data/requests.js';
import type { Lease } from '../lease/lease-api.js';
import type { Entry } from './line-format.js';
import type { LinesContext } from './lines-api.js';

/** The instances of an importer that has died go on after this time (ms). */
const TTL_MS = 60_000;
/** The key of a head, in two halves. The keys of a mailbox have a `~` between them. */
const OWNER = /^(_machine\/[^{~]*)~?(\{[^}]*\})/;

/**
 * Holds back the work of the instances that an import writes to. A message would otherwise run before its receipt has
 * come, or change a receiver that a later line replaces.
 */
export class ImportHolds {
  readonly #client: LinesContext['client'];
  readonly #call: WriteOptions;
  /** By vShard, since all keys of a lease are in one. */
  readonly #leases = new Map<number, Promise<Lease>>();

  constructor(client: LinesContext['client'], call: WriteOptions) {
    this.#client = client;
    this.#call = call;
  }

  /** Resolves once the instances of these entries are held. */
  async cover(entries: readonly Entry[]): Promise<void> {
    const heads = new Set<string>();
    for (const { key, keyspace } of entries) {
      const match = keyspace === undefined && OWNER.exec(toOneByteString(key));
      if (match) heads.add(`${match[1]}${match[2]}`);
    }
    await Promise.all([...heads].map((head) => this.#hold(fromOneByteString(holdKeyOf(head), 0))));
  }

  async #hold(key: Uint8Array): Promise<void> {
    const { lock: _, ...call } = this.#call;
    const vshard = vshardOfKey(key);
    const lease = this.#leases.get(vshard) ?? this.#client.lease({ ...call, key, ttlMs: TTL_MS });
    this.#leases.set(vshard, lease);
    await this.#client.put(key, '', { ...call, lease: (await lease).id });
  }

  /** @throws {FlotillaError} LeaseExpired if work may have started too early */
  async check(): Promise<void> {
    for (const lease of this.#leases.values()) (await lease).signal.throwIfAborted();
  }

  async release(): Promise<void> {
    await Promise.allSettled([...this.#leases.values()].map(async (lease) => (await lease).release()));
  }
}
