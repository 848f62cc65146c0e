import type { ClusterNode, SessionLayer, StateMachine } from '@flotilla/cluster/internal';
import type { Runtime } from '@flotilla/runtime';
import { StorageQuota } from '../quota/storage-quota.js';
import type { CallHandler, FileHandler, Handler, MachinesReport } from './call-handler.js';
import { KvStateMachine, type StoreGuard } from './kv-state-machine.js';

/**
 * The key-value stores of a node's groups. Creates the state machine of each group that the node opens, and looks it up
 * for reads and watches.
 */
export class KvGroups {
  /** Keeps the data of all groups within the node's memory limits, once they are set. */
  readonly quota: StorageQuota = new StorageQuota();
  /** @internal Undefined on a server without a typed state machine. */
  calls: CallHandler | undefined;
  /** @internal Undefined unless the node keeps the files of tenants. */
  files: FileHandler | undefined;
  readonly #machines = new Map<number, KvStateMachine>();
  readonly #wrapped = new Map<number, StateMachine>();
  #wrap: (machine: KvStateMachine, group: number) => StateMachine;
  /** All handlers, in the order in which they start. */
  readonly #handlers: Handler[];
  #startHandler: ((handler: Handler) => void) | undefined;
  readonly #listeners = new Set<(group: number, machine: KvStateMachine) => void>();

  /** @param wrap Puts exactly-once sessions, or anything else, around each state machine; by default nothing. */
  constructor(wrap?: (machine: StateMachine, group: number) => StateMachine);
  /** @internal */
  constructor(
    wrap: (machine: StateMachine, group: number) => StateMachine,
    callsOf: ((groups: KvGroups) => CallHandler) | undefined,
  );
  constructor(
    wrap: (machine: StateMachine, group: number) => StateMachine = (machine) => machine,
    callsOf?: (groups: KvGroups) => CallHandler,
  ) {
    this.#wrap = wrap;
    this.calls = callsOf?.(this);
    this.#handlers = this.calls === undefined ? [] : [this.calls];
  }

  /** @internal Starts the handlers, also later ones. Returns a function that stops them. */
  startCalls(node: ClusterNode, runtime: Runtime): () => void {
    const stops: (() => void)[] = [];
    this.#startHandler = (handler) => void stops.unshift(handler.start(node, runtime));
    this.#handlers.forEach(this.#startHandler);
    return () => {
      this.#startHandler = undefined;
      for (const stop of stops) stop();
    };
  }

  /** @internal For stores that were made without a handler of calls. */
  addCallHandler(handler: CallHandler): void {
    this.#add((this.calls = handler));
  }

  /** @internal */
  addFileHandler(handler: FileHandler): void {
    this.#add((this.files = handler));
  }

  #add(handler: Handler): void {
    this.#handlers.push(handler);
    this.#startHandler?.(handler);
  }

  /** @internal Replaces `wrap` for the groups that open from now on. */
  wrapWith(wrap: (machine: KvStateMachine, group: number) => StateMachine): void {
    this.#wrap = wrap;
  }

  /** The node's state machine factory: creates a fresh state machine for each group that is opened. */
  readonly stateMachine: (group: number) => StateMachine = (group) => {
    const { calls } = this;
    const guard: StoreGuard = {
      refusal: (command) => this.quota.refusal(group, command, machine.store),
      // The present store is kept until the next one is complete.
      restoring: (next) => this.quota.restoring(group, [machine.store.memory, next]),
      hasRoomFor: (memory) => this.quota.hasRoomFor(memory),
    };
    const machine = new KvStateMachine(
      guard,
      calls && ((store, { keyspace, call, index }) => calls.apply(store, { group, keyspace, call, index })),
    );
    const count = (): void => {
      const { store } = machine;
      this.quota.holds.count(group, store);
      this.quota.stored(group, store.memory);
      this.quota.visitors.count(group, store);
    };
    machine.listen({
      applied: count,
      restored: count,
      dropped: count,
      isWaiting: () => calls?.isFollowed?.() === true,
    });
    this.#machines.set(group, machine);
    for (const listener of this.#listeners) listener(group, machine);
    const wrapped = this.#wrap(machine, group);
    this.#wrapped.set(group, wrapped);
    return wrapped;
  };

  /** The state machine of a group; undefined if this node never opened the group. */
  machine(group: number): KvStateMachine | undefined {
    return this.#machines.get(group);
  }

  /** Forgets a group that left this node. */
  drop(group: number): void {
    this.#machines.delete(group);
    this.#wrapped.delete(group);
    this.quota.forget(group);
  }

  /** How many sessions each group has, and the bytes of their results, where groups have sessions. */
  *sessions(): Generator<{ readonly size: number; readonly bytes: number }, void, undefined> {
    for (const machine of this.#wrapped.values()) if (hasSessions(machine)) yield machine.sessions;
  }

  /** The sessions of each group that has some. @internal */
  *sessionTables(): Generator<readonly [group: number, sessions: SessionLayer['sessions']], void, undefined> {
    for (const [group, machine] of this.#wrapped) if (hasSessions(machine)) yield [group, machine.sessions];
  }

  /** Number of groups with a store. */
  get size(): number {
    return this.#machines.size;
  }

  /** Groups with a store, in no order. */
  groups(): number[] {
    return [...this.#machines.keys()];
  }

  /** Calls the listener for each new state machine. Returns a function that unsubscribes. */
  onOpened(listener: (group: number, machine: KvStateMachine) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Each group of a node with its state machine, in no order. */
export function machinesOf(groups: KvGroups): (readonly [group: number, machine: KvStateMachine])[] {
  return groups.groups().map((group) => [group, groups.machine(group) as KvStateMachine]);
}

/** The members of `KvGroups` that only other packages of Flotilla use. Its published type leaves them out. */
export function extensibleOf(groups: KvGroups): {
  readonly calls: CallHandler | undefined;
  addCallHandler(handler: CallHandler): void;
  addFileHandler(handler: FileHandler): void;
  wrapWith(wrap: (machine: KvStateMachine, group: number) => StateMachine): void;
} {
  return groups;
}

/** What a node that runs typed machines adds to its status. */
export function machineStatus(groups: KvGroups): { readonly machines?: MachinesReport } {
  const machines = groups.calls?.report?.();
  return machines === undefined ? {} : { machines };
}

/** Whether it is a SessionLayer. Importing that class would load it in programs without sessions. */
function hasSessions(machine: StateMachine): machine is SessionLayer {
  return 'sessions' in machine;
}
