// A repeated restore must not replace a tenant twice, since that would lose the writes since the first time. It must
// also use the same point, although "10 minutes ago" has moved. The cluster keeps the journal for all computers.
import { createHash } from 'node:crypto';
import type { FlotillaClient } from '@flotilla/client';
import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { publicKeyOf } from '@flotilla/tenants/internal';
import type { Undo } from './undo-point.js';

/** An unfinished restore is forgotten after a day, so that a later accident does not continue it (ms). */
const UNFINISHED_MS = 86_400_000;
/** For so long, the command that undoes a run finds its tenants (ms). */
const MARK_MS = 7 * 86_400_000;
const IN_DIRECTORY = { keyspace: DIRECTORY_KEYSPACE };

/** One run of the command. Each has its own point to return to. */
export interface RestoreRun {
  readonly id: string;
  readonly undo: Undo;
}

/** An unfinished restore, as JSON. */
export interface UnfinishedRestore {
  /** The location and the choice of the point, as they were typed. */
  readonly request: string;
  /** What they stood for. */
  readonly cluster: string;
  readonly timeMs: number;
  /** Those that the named groups had in the first run. */
  readonly vshards?: readonly number[] | undefined;
  readonly runs: readonly RestoreRun[];
}

/** The last restore of a tenant, as JSON. */
export interface RestoreMark {
  /** The id of the run. */
  readonly run: string;
  /** The ids of the migrations that have run on the restored rows. */
  readonly migrations: readonly string[];
}

/** The marks of the tenants that some runs have replaced last. */
export interface RestoreMarks {
  readonly size: number;
  /** For a qualified key. */
  get(key: string): RestoreMark | undefined;
}

export async function marksOfRuns(
  client: FlotillaClient,
  database: string,
  runs: readonly string[],
): Promise<RestoreMarks> {
  const marks = new Map<string, RestoreMark>();
  for await (const pair of runs.length === 0 ? [] : client.scan({ prefix: marksPrefix(database) }, IN_DIRECTORY)) {
    const mark = pair.json<RestoreMark>();
    if (runs.includes(mark.run)) marks.set(pair.keyText(), mark);
  }
  return { size: marks.size, get: (key) => marks.get(markKeyOf(database, key)) };
}

function marksPrefix(database: string): string {
  return `restores/tenants/${database}/`;
}

/** A tenant's key may be personal data, which must not outlast the tenant's removal. */
function markKeyOf(database: string, key: string): string {
  return marksPrefix(database) + digestOf(publicKeyOf(key));
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 32);
}

/** Notes which tenants of one selection have been restored. */
export class RestoreJournal {
  readonly #client: FlotillaClient;
  readonly #database: string;
  readonly #key: string;

  /** @param selection Says which tenants are meant. Another selection has another journal */
  constructor(client: FlotillaClient, database: string, selection: unknown) {
    this.#client = client;
    this.#database = database;
    // A restored cluster has the journals of its predecessor, which are not its own.
    this.#key = `restores/unfinished/${digestOf([client.clusterId, database, selection])}`;
  }

  async unfinished(): Promise<UnfinishedRestore | undefined> {
    return (await this.#client.get(this.#key, IN_DIRECTORY))?.json<UnfinishedRestore>();
  }

  async begin(restore: UnfinishedRestore): Promise<void> {
    await this.#client.put(this.#key, JSON.stringify(restore), { ...IN_DIRECTORY, ttlMs: UNFINISHED_MS });
  }

  async noteRestored(key: string, mark: RestoreMark): Promise<void> {
    const stored = markKeyOf(this.#database, key);
    await this.#client.put(stored, JSON.stringify(mark), { ...IN_DIRECTORY, ttlMs: MARK_MS });
  }

  async end(): Promise<void> {
    await this.#client.delete(this.#key, IN_DIRECTORY);
  }
}
