import type { FlotillaError } from '@flotilla/errors';
import { vshardOfKey } from '@flotilla/routing';
import type { AdminCaller } from './admin/admin-caller.js';
import type { KeyAccess } from './client-api.js';
import type { ClientContext } from './cluster-view/cluster-view.js';
import type { Caller } from './data/call.js';
import { KeptLeases } from './lease/kept-leases.js';
import { LeaseCalls } from './lease/lease-calls.js';
import { LongCalls } from './request/long-calls.js';
import type { RequestEngine } from './request/request-engine.js';
import { KeyDeletions } from './watch/key-deletions.js';

/** What calls of several requests share: ranges, updates, leases, locks, and lookups of keyspaces. */
export interface Coordination extends ClientContext {
  readonly caller: Caller;
  readonly admin: AdminCaller;
  readonly client: KeyAccess;
  readonly calls: LeaseCalls;
  readonly long: LongCalls;
  readonly deletions: KeyDeletions;
  readonly kept: KeptLeases;
  /** Why the group of a key, or any group, does not answer; undefined if it does. */
  readonly outage: (keyspace: number, key?: Uint8Array) => FlotillaError | undefined;
}

export function coordinationOf(
  client: KeyAccess,
  context: ClientContext & { readonly engine: RequestEngine; readonly admin: AdminCaller },
  caller: Caller,
): Coordination {
  const { view, engine } = context;
  const parts = { ...context, client, caller, calls: new LeaseCalls(context, caller), long: new LongCalls(context) };
  const deletions = new KeyDeletions(parts);
  const kept = new KeptLeases({
    ...parts,
    renewed: () => deletions.followLeaders(),
    mayHaveQuorum: () => view.probe() && engine.waitingFor()?.code !== 'QuorumLost',
    usualWriteMs: () => engine.usualWriteMs,
  });
  const outage: Coordination['outage'] = (keyspace, key) => {
    const group = view.groupOfKeyspace(keyspace) ?? (key && view.groupOf(vshardOfKey(key)));
    return engine.waitingFor(group) ?? deletions.waitingFor(group);
  };
  return { ...parts, deletions, kept, outage };
}
