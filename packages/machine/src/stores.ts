import type { KvGroups } from '@flotilla/kv';
import { extensibleOf, groupsWithCalls } from '@flotilla/kv/internal/endpoint';
import type { AnyMachine } from './define-machine.js';
import { Level3Handler } from './legacy/level-3-handler.js';
import { machinesByName, type MachinesByName } from './named-machines.js';
import type { TimerOptions } from './replica/machine-handler.js';

interface MachineStores {
  readonly groups: KvGroups;
  /** Waits briefly until no restart can run calls of cluster level 3 again. Never rejects. */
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
}

/** The stores of one node that runs machines, for `startKvNode`. */
export function storesOfMachines(machines: MachinesByName, options: TimerOptions = {}): MachineStores {
  let handler: Level3Handler;
  const groups = groupsWithCalls((own) => (handler = new Level3Handler(machines, own, options)));
  return {
    groups,
    finishUpgrade: () => handler.finishUpgrade(),
    drain: async (signal) => handler.next?.outbox.attempts.drain(signal),
    startDueTimers: () => handler.next?.timers.check(),
    firstTimerMs: () => (handler.next?.outbox.keeper.isIdle === false ? 0 : (handler.next?.timers.firstMs ?? Infinity)),
  };
}

/** The handler of a node's machines. A node without any gets one, which applies their entries and passes on calls. */
export function machineHandlerOf(groups: KvGroups): Level3Handler {
  const stores = extensibleOf(groups);
  if (stores.calls === undefined) stores.addHandler(new Level3Handler(new Map(), groups, {}));
  return stores.calls as Level3Handler;
}

/** Like `storesOfMachines`, for one machine without a name. @throws {FlotillaError} InvalidArgument */
export function groupsOfMachine(machine: AnyMachine): KvGroups {
  return storesOfMachines(machinesByName({ machine })).groups;
}
