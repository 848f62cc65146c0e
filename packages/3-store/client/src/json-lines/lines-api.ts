import type { Consistency } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { KeyValueClient } from '../client-api.js';
import type { ClientLimits } from '../client-options.js';
import type { KeyCallOptions, WriteOptions } from '../data/requests.js';
import type { LeaseCalls } from '../lease/lease-calls.js';

/** Options for `exportLines`. `timeoutMs` applies to each request. */
export interface ExportLinesOptions extends KeyCallOptions {
  /** The consistency of the reads (default `linearizable`). */
  readonly consistency?: Consistency;
  /** Exports each keyspace as it was at one moment, as `scan` does with this option. */
  readonly atomic?: boolean;
  /** Exports keyspace 0 and then every named keyspace. The lines of those carry its name. */
  readonly allKeyspaces?: boolean;
  /** Called after every 1,000 keys, and at the end. */
  readonly onProgress?: (counts: ExportCounts) => void;
}

/** How far an export has come. */
export interface ExportCounts {
  readonly exported: number;
  /** Keys with a lease, such as locks. They are left out. */
  readonly leased: number;
  /** Keys of typed machines that were left out, if there were any. The prefix `_machine/` exports them. */
  readonly machineKeys?: number;
}

/** Options for `importLines`. `timeoutMs` applies to each request. */
export interface ImportLinesOptions extends Omit<WriteOptions, 'idempotencyKey'> {
  /** Called after each batch of writes. */
  readonly onProgress?: (counts: ImportCounts) => void;
}

/** How far an import has come. A key that is on two lines counts twice. */
export interface ImportCounts {
  readonly imported: number;
  /** Keys whose time has passed. They are skipped. */
  readonly expired: number;
  /** Keys with a lease, such as locks. They are skipped, or they would never end. */
  readonly leased: number;
}

export type KeyStore = Pick<KeyValueClient, 'put' | 'delete' | 'scan'>;

/** What an import or export needs of a client. */
export interface LinesContext {
  readonly store: KeyStore;
  /** For the holds on imported instances. */
  readonly leaseCalls: Pick<LeaseCalls, 'newId' | 'txn' | 'groupOf' | 'keepAlive' | 'revoke'>;
  /** The keyspace that `store` is bound to, if any. */
  readonly keyspace?: string | number | undefined;
  readonly runtime: Runtime;
  readonly limits: ClientLimits;
  /** The named keyspaces. Undefined where `store` is one of them. */
  readonly named:
    | { open(name: string): KeyStore; list(options: KeyCallOptions): Promise<readonly string[]> }
    | undefined;
}
