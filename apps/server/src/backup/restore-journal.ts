// A repeated restore must not replace a tenant twice, since that would lose the writes since the first time. It must
// also use the same point, although "10 minutes ago" has moved. The cluster keeps the journal for all computers.
import { createHash, randomUUID } from 'node:crypto';
import type { FlotillaClient } from '@flotilla/client';
import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { publicKeyOf } from '@flotilla/tenants/internal';
import type { Undo } from './undo-point.js';

/** An unfinished restore is forgotten after a day, so that a later accident does not continue it (ms). */
const JOURNAL_MS = 24 * 3_600_000;
const IN_DIRECTORY = { keyspace: DIRECTORY_KEYSPACE };

/** An unfinished restore, as JSON. */
export interface UnfinishedRestore {
  readonly id: string;
  /** The location and the choice of the point, as they were typed. */
  readonly request: string;
  /** What they stood for. */
  readonly cluster: string;
  readonly timeMs: number;
  readonly undo: Undo;
}

/** Notes which tenants of one selection have been restored. */
export class RestoreJournal {
  readonly #client: FlotillaClient;
  readonly #key: string;
  /** Begins the keys that hold, for each tenant, the id of the restore that has replaced it last. */
  readonly #marks: string;

  /** @param selection Says which tenants are meant. Another selection has another journal */
  constructor(client: FlotillaClient, database: string, selection: unknown) {
    // A restored cluster has the journals of its predecessor, which are not its own.
    const digest = createHash('sha256').update(JSON.stringify([client.clusterId, selection]));
    this.#client = client;
    this.#key = `restores/${database}/run/${digest.digest('hex').slice(0, 32)}`;
    this.#marks = `restores/${database}/tenant/`;
  }

  async unfinished(): Promise<UnfinishedRestore | undefined> {
    return (await this.#client.get(this.#key, IN_DIRECTORY))?.json<UnfinishedRestore>();
  }

  /** Resolves to a function that tells whether that restore has replaced a tenant. */
  async restoredBy({ id }: UnfinishedRestore): Promise<(key: string) => boolean> {
    const marks = new Set<string>();
    for await (const pair of this.#client.scan({ prefix: this.#marks }, IN_DIRECTORY))
      if (pair.text() === id) marks.add(pair.keyText());
    return (key) => marks.has(this.#markOf(key));
  }

  async begin(facts: Omit<UnfinishedRestore, 'id'>): Promise<UnfinishedRestore> {
    const restore = { id: randomUUID(), ...facts };
    await this.#client.put(this.#key, JSON.stringify(restore), { ...IN_DIRECTORY, ttlMs: JOURNAL_MS });
    return restore;
  }

  async noteRestored({ id }: UnfinishedRestore, key: string): Promise<void> {
    await this.#client.put(this.#markOf(key), id, { ...IN_DIRECTORY, ttlMs: JOURNAL_MS });
  }

  async end(): Promise<void> {
    await this.#client.delete(this.#key, IN_DIRECTORY);
  }

  #markOf(key: string): string {
    return this.#marks + (publicKeyOf(key) ?? '');
  }
}
