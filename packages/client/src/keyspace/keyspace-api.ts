import type { CallOptions } from '../data/requests.js';
import type { FlotillaClient } from '../flotilla-client.js';

/** The members of a client that concern the whole cluster. A keyspace has all others. */
export type ClusterMember =
  | 'clusterId'
  | 'pending'
  | 'waitingFor'
  | 'layout'
  | 'exportGroup'
  | 'findReplicas'
  | 'exportReplica'
  | 'keyspace'
  | 'keyspaces';

/**
 * A client that is bound to one named keyspace. All its keys are in one group, so a transaction can use any of them, and
 * every range is atomic. Its calls take no `keyspace` option.
 *
 * A `FlotillaClient` fits wherever a `Keyspace` is expected, and a `Keyspace` wherever a `KeyValueClient` is.
 */
export interface Keyspace extends Omit<FlotillaClient, ClusterMember> {
  /** A keyspace needs no closing, and this leaves its client open. Calls, watches and locks end with that client. */
  close(): Promise<void>;
}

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
   * Deletes a keyspace with all its keys, and ends its watches, locks and leases. Resolves to false if it did not exist.
   * A later write to the name starts an empty keyspace.
   */
  drop(name: string, options?: CallOptions): Promise<boolean>;
}
