import type { ClusterNode } from '@flotilla/cluster';
import { peersOf, raiseLevelNow } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { type CallHandler, groupsWithCalls, type LoggedCall } from '@flotilla/kv/internal/endpoint';
import { groupOfKeyspace } from '@flotilla/kv/internal/protocol';
import { VALUE_BYTES_MAX } from '@flotilla/kv/protocol';
import type { Runtime } from '@flotilla/runtime';
import { type AnyMachine, checkMachine } from '../define-machine.js';
import { callBytes, decodeCall } from '../instance/formats.js';
import { type Addressed, callAfter, InstanceCalls } from '../instance/instance-calls.js';
import { checkHeadKey } from '../instance/instance-keys.js';
import { StoredInstance } from '../instance/stored-instance.js';
import { DEFERRED_OUTCOME } from '../values/outcome.js';
import { checkSize } from '../values/size-limit.js';
import { MemberCode } from './member-code.js';
import { StateChecks } from './state-checks.js';

const TICK_MS = 250;
/** The cluster level that calls need. */
const CALL_LEVEL = 3;
const NO_RESULT = new Uint8Array(0);

/** The stores of one node that runs a machine, for `startKvNode`. @throws {FlotillaError} InvalidArgument */
export function groupsOfMachine(machine: AnyMachine): KvGroups {
  checkMachine('machine', machine);
  return groupsWithCalls((groups) => new MachineHandler(machine, groups));
}

/**
 * Stores for replaying a log without the user's code, as `flotilla recover` does. Calls are kept with their instance,
 * and run when it is next used.
 */
export function groupsThatDeferCalls(): KvGroups {
  const apply = (store: KvStore, { keyspace, call }: LoggedCall): Uint8Array => {
    if (groupOfKeyspace(keyspace) !== undefined) return NO_RESULT;
    const instance = new StoredInstance(store, call.key);
    instance.append(callAfter(instance.head, call.body));
    return DEFERRED_OUTCOME;
  };
  const refuse = (): never => {
    throw notReady('these stores only replay a log');
  };
  return groupsWithCalls(() => ({ apply, start: refuse, prepare: refuse, query: refuse }));
}

/** The parts that exist once the node belongs to a cluster. */
interface Running {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  readonly code: MemberCode;
  readonly checks: StateChecks;
}

/** Joins a machine to the key-value server of one node. */
class MachineHandler implements CallHandler {
  readonly #machine: AnyMachine;
  readonly #groups: KvGroups;
  readonly #calls: InstanceCalls;
  #running: Running | undefined;

  constructor(machine: AnyMachine, groups: KvGroups) {
    this.#machine = machine;
    this.#groups = groups;
    this.#calls = new InstanceCalls(machine);
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const tick = (): void => {
      timer = runtime.setTimer(TICK_MS, tick);
      this.#tick(node, runtime);
    };
    let timer = runtime.setTimer(0, tick);
    const unwatch = node.watchLifecycle(() => this.#tick(node, runtime));
    return () => {
      timer.cancel();
      unwatch();
      this.#running?.checks.stop();
    };
  }

  #tick(node: ClusterNode, runtime: Runtime): void {
    const peers = peersOf(node);
    if (peers === undefined) return;
    if (this.#running === undefined) {
      const code = new MemberCode(this.#machine, peers, () => checks.checkAll());
      const recipients = (): readonly number[] => code.withMachine();
      const checks = new StateChecks({ node, groups: this.#groups, runtime, peers, recipients });
      this.#running = { node, runtime, code, checks };
    }
    // A new or restored cluster would otherwise wait for its absent seeds, and take no call meanwhile.
    if (!node.mayUse(CALL_LEVEL)) raiseLevelNow(node, CALL_LEVEL);
    this.#running.code.refresh();
    this.#running.checks.tick();
  }

  prepare({ key, body }: Addressed): Uint8Array {
    if (this.#running?.node.mayUse(CALL_LEVEL) !== true) {
      const reason = `state machines need cluster level ${CALL_LEVEL}`;
      throw notReady(reason, { message: `${reason}, which a cluster reaches once all its members run this release` });
    }
    const { runtime, code } = this.#running;
    checkHeadKey(key);
    const { name, args } = decodeCall(body);
    const version = code.versionFor(name);
    const timeMs = Math.max(0, Math.floor(runtime.wallClock()));
    const logged = callBytes({ version, timeMs, seed: Math.floor(runtime.random() * 2 ** 53), name, args });
    checkSize('the call', logged.length, VALUE_BYTES_MAX);
    return logged;
  }

  apply(store: KvStore, { keyspace, call, index }: LoggedCall): Uint8Array {
    const group = groupOfKeyspace(keyspace);
    if (group === undefined) return this.#calls.command(store, call);
    // Only a leader can log a call outside keyspace 0. It asks for a check of the state.
    this.#running?.checks.applied(group, index, store);
    return NO_RESULT;
  }

  query(store: KvStore, query: Addressed): Uint8Array {
    checkHeadKey(query.key);
    return this.#calls.query(store, query);
  }
}
