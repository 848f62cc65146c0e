import type { KvGroups, KvStore } from '@flotilla/kv';
import { extensibleOf, groupsWithCalls } from '@flotilla/kv/internal/endpoint';
import { CallDispatcher } from './call-dispatcher.js';
import { ProgramDeploys, type ProgramOptions } from './deploys/program-deploys.js';
import type { AnyMachine } from './machine-types.js';
import { machinesByName, type MachinesByName } from './named-machines.js';
import type { TimerOptions } from './replica/machine-handler.js';
import { haveEffects } from './outbox/paused-work.js';
import { type PendingWork, pendingWorkIn } from './replica/pending-work.js';

interface MachineStores {
  readonly groups: KvGroups;
  /** Waits briefly until no restart can replay calls from a log of a former format. Never rejects. */
  readonly finishUpgrade: () => Promise<void>;
  /**
   * Starts no more effects on this member. Resolves when the running ones have ended and are recorded. The signal
   * aborts them, and it then resolves within 100 ms. Never rejects.
   */
  readonly drain: (signal: AbortSignal) => Promise<void>;
  /**
   * When the first timer of any replica is due, in ms since 1970; Infinity if there is none. 0 while an outbox has
   * work.
   */
  readonly firstTimerMs: () => number;
  /** Starts the timers that a step of the wall clock has made due, without waiting for the next periodic check. */
  readonly startDueTimers: () => void;
  /** See `pendingWorkIn`. */
  readonly pendingWork: (store: KvStore) => PendingWork[];
}

/** The stores of one node that runs machines, for `startKvNode`. */
export function storesOfMachines(machines: MachinesByName, options: TimerOptions = {}): MachineStores {
  let calls: CallDispatcher;
  const groups = groupsWithCalls((own) => (calls = new CallDispatcher(machines, own, options)));
  return {
    groups,
    finishUpgrade: () => calls.level3.finishUpgrade(),
    drain: async (signal) => calls.typed?.outbox.attempts.drain(signal),
    startDueTimers: () => calls.typed?.timers.check(),
    pendingWork: (store) => pendingWorkIn(store, haveEffects(machines)),
    firstTimerMs: () => (calls.typed?.outbox.keeper.isIdle === false ? 0 : (calls.typed?.timers.firstMs ?? Infinity)),
  };
}

/** The dispatcher of a node. A node without machines gets one too, since it must apply the entries of other members. */
export function dispatcherOf(groups: KvGroups): CallDispatcher {
  const stores = extensibleOf(groups);
  if (stores.calls === undefined) stores.addCallHandler(new CallDispatcher(new Map(), groups, {}));
  return stores.calls as CallDispatcher;
}

/** Like `storesOfMachines`, for one machine without a name. @throws {FlotillaError} InvalidArgument */
export function groupsOfMachine(machine: AnyMachine): KvGroups {
  return storesOfMachines(machinesByName({ machine })).groups;
}

/** Lets the member with these stores take part in deploys. Only the first call gives the options. */
export function deploysOf(groups: KvGroups, options: ProgramOptions = {}): ProgramDeploys {
  const dispatcher = dispatcherOf(groups);
  return (dispatcher.deploys ??= new ProgramDeploys(groups, dispatcher.machines, options));
}
