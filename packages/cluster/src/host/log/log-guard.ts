import { FlotillaError } from '@flotilla/errors';
import { invalidConfig } from '@flotilla/errors/internal';
import type { LogBatch, LogEngine, LogEngineStats, RecoveredGroup } from '@flotilla/storage';

/**
 * Detects a lost or swapped log. If the catalog says that a group has records and the log has none, the replica may
 * have voted, and must not start as a new one.
 */
export class LogGuard implements LogEngine {
  readonly #log: LogEngine;
  readonly #established: readonly number[];
  readonly #claimed: ReadonlySet<number> | undefined;

  /**
   * `established`: groups that had a record in this log. `claimed`: if given, a log that holds any other group belongs
   * to another kind of node and is refused; otherwise such groups are left to the caller, who drops them.
   */
  constructor(log: LogEngine, established: readonly number[], claimed?: readonly number[]) {
    this.#log = log;
    this.#established = established;
    this.#claimed = claimed === undefined ? undefined : new Set(claimed);
  }

  get durability(): LogEngine['durability'] {
    return this.#log.durability;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    const recovered = await this.#log.recover();
    this.#refuseForeign(recovered);
    const found = new Set(recovered.map(({ group }) => group));
    const lost = this.#established.filter((group) => !found.has(group));
    if (lost.length === 0) return recovered;
    const reason = `the log of groups ${lost.join(', ')} is gone, and the catalog says that there was one`;
    throw new FlotillaError('StorageCorrupt', {
      message:
        `${reason}: without it this node could vote twice. Restore the data folder as a whole, or start with an empty one as a new node ` +
        'and replace this one by it (members replace)',
      details: { path: 'log', offset: 0, reason },
    });
  }

  #refuseForeign(recovered: readonly RecoveredGroup[]): void {
    const foreign = recovered.filter(({ group }) => this.#claimed?.has(group) === false).map(({ group }) => group);
    if (foreign.length === 0) return;
    const reason = `the log holds groups ${foreign.slice(0, 8).join(', ')}, which this node does not know`;
    throw invalidConfig('storage', reason, {
      message: `storage: ${reason}. The folder belongs to another kind of node; nothing was changed`,
    });
  }

  append(batch: LogBatch): Promise<void> {
    return this.#log.append(batch);
  }

  stats(): LogEngineStats {
    return this.#log.stats();
  }

  close(): Promise<void> {
    return this.#log.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
