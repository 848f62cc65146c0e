// At cluster level 3, the log holds calls, and each replica runs them. This folder keeps that way unchanged, for the
// logs and instances of release 0.3 and for a cluster in the middle of its upgrade.
import { checkSize, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { groupsWithCalls, type LoggedCall } from '@flotilla/kv/internal/endpoint';
import { type Call, groupOfKeyspace, VALUE_BYTES_MAX } from '@flotilla/protocol/internal';
import { DEFERRED_OUTCOME } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { type CodeChoice, missingCommand } from '../replica/code-choice.js';
import { applyChange } from '../replica/machine-handler.js';
import { encodeLegacyCall } from './formats.js';
import { callAfter } from './instance-calls.js';
import { StoredInstance } from './stored-instance.js';

/**
 * A call for the log, in the newest version that all members have.
 *
 * @throws {FlotillaError} InvalidArgument if a member lacks the command in it
 */
export function callForLog({ name, args }: Call, { members }: CodeChoice, runtime: Runtime): Uint8Array {
  const oldestFirst = [...members].sort(([, one], [, other]) => one.length - other.length);
  const version = oldestFirst[0]?.[1].length as number;
  for (const [node, code] of oldestFirst)
    if (code[version - 1]?.includes(name) !== true) throw missingCommand(node, name);
  const timeMs = Math.max(0, Math.floor(runtime.wallClock()));
  const logged = encodeLegacyCall({ version, timeMs, seed: Math.floor(runtime.random() * 2 ** 53), name, args });
  checkSize('the call', logged.length, VALUE_BYTES_MAX);
  return logged;
}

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
