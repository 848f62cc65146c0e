import type { CallOptions } from '../data/requests.js';

/** A named keyspace, as `keyspaces.list` shows it. */
export interface KeyspaceInfo {
  readonly name: string;
  /** The group that holds all its keys. */
  readonly group: number;
  readonly keyCount: number;
}

/** The named keyspaces of a cluster. `timeoutMs` applies to each request. */
export interface Keyspaces {
  /** Lists them in order of names. */
  list(options?: CallOptions): Promise<readonly KeyspaceInfo[]>;
  /**
   * Deletes a keyspace with all its keys, and ends its watches, locks and leases. Resolves to false if it did not
   * exist. A later write to the name starts an empty keyspace.
   */
  drop(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Gives a keyspace a group of its own, and resolves to that group. It keeps its keys, revisions, leases and watches.
   * Needs the role `admin`.
   */
  isolate(name: string, options?: CallOptions): Promise<number>;
}
