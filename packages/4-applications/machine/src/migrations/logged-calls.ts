// At cluster level 3, the log held calls, and each replica ran them. This folder keeps that way unchanged, for the logs
// and instances of release 0.3.
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { groupsWithCalls, type LoggedCall } from '@flotilla/kv/internal/endpoint';
import { groupOfKeyspace } from '@flotilla/protocol/internal';
import { DEFERRED_OUTCOME } from '@flotilla/machine-format/internal';
import { applyChange } from '../replica/machine-handler.js';
import { callAfter } from './instance-calls.js';
import { StoredInstance } from './stored-instance.js';

/**
 * Stores for replaying a log without the user's code, as `flotilla recover` does. Logged calls are kept with their
 * instance, and run when a member starts.
 */
export function groupsThatDeferCalls(): KvGroups {
  const apply = (store: KvStore, { keyspace, call }: LoggedCall): Uint8Array => {
    if (call.effect !== undefined) return applyChange(store, call);
    if (groupOfKeyspace(keyspace) !== undefined) return new Uint8Array(0);
    const instance = new StoredInstance(store, call.key);
    instance.append(callAfter(instance.head, call.body));
    return DEFERRED_OUTCOME;
  };
  const refuse = (): never => {
    throw notReady('these stores only replay a log');
  };
  return groupsWithCalls(() => ({ apply, start: refuse, call: refuse, query: refuse }));
}
