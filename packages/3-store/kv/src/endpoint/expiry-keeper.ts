import type { LeaderChange } from '@flotilla/cluster';
import type { Command } from '@flotilla/protocol';
import { meetsDueKeys } from '../expiry/due-keys.js';
import { CLOCK_TOLERANCE_MS } from '../expiry/key-clock.js';
import { needsKeyTime } from '../expiry/key-expiry.js';
import { timeByWallClock } from '../expiry/key-time.js';
import { groupTimeAt } from '../lease/lease.js';
import { machinesOf } from '../state-machine/kv-groups.js';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import type { KvStore } from '../store/kv-store.js';
import type { EndpointContext } from './endpoint-context.js';
import { ExpiryLeader, type ExpiryRequest } from './expiry-leader.js';
import type { LeaseKeeper } from './lease-keeper.js';
import { notLeader } from './refusals.js';
import { RunningTime } from './running-time.js';

/** Stalls up to this long count by a node's own clocks, and longer ones by the wall clocks of a majority (ms). */
const STALL_MS_MAX = 2_000;
/** How often, and at what interval in ms, a read on a follower looks whether the leader has deleted its due keys. */
const LOOKS_MAX = 12;
const LOOK_MS = 20;

/**
 * Keeps the time of keys in all groups of this node, and keeps requests away from keys that are due.
 */
export class ExpiryKeeper {
  readonly #context: EndpointContext;
  readonly #leases: LeaseKeeper;
  readonly #time: RunningTime;
  readonly #led = new Map<number, ExpiryLeader>();
  readonly #unlisten: () => void;

  constructor(context: EndpointContext, leases: LeaseKeeper) {
    const { node, groups, runtime } = context;
    this.#context = context;
    this.#leases = leases;
    const checkAll = (): void => this.#led.forEach((leader) => leader.check());
    this.#time = new RunningTime(runtime, checkAll, STALL_MS_MAX);
    for (const [, machine] of machinesOf(groups)) this.#listen(machine);
    this.#unlisten = groups.onOpened((_group, machine) => this.#listen(machine));
    for (const { group, leader, term } of node.groupStatuses())
      this.leaderChanged({ group, leader: leader ?? 0, term });
  }

  #listen(machine: KvStateMachine): void {
    const applied = (): void => {
      const { time, size } = machine.store.expiring;
      if (time !== undefined) time.appliedAt ??= this.#time.now();
      // Stored keys may have no time of their own yet. A tick of the leader logs one.
      else if (size > 0) this.#time.start();
    };
    applied();
    machine.listen({ applied, restored: applied });
  }

  /** This node won or lost the leadership of a group. */
  leaderChanged({ group, leader, term }: Pick<LeaderChange, 'group' | 'leader' | 'term'>): void {
    const { node, runtime, groups } = this.#context;
    const leads = leader !== 0 && leader === node.nodeId;
    if (leads && this.#led.get(group)?.term === term) return;
    this.removed(group);
    const machine = groups.machine(group);
    if (!leads || machine === undefined) return;
    const store = (): KvStore => machine.store;
    const provenTime = (): number => Math.max(1, this.#provenTimeOf(machine.store));
    const parts = { node, runtime, time: this.#time, leases: this.#leases, store, provenTime };
    this.#led.set(group, new ExpiryLeader(parts, group, term));
    if (machine.store.expiring.size > 0) this.#time.scheduleTick(-Infinity);
  }

  /** The group left this node. */
  removed(group: number): void {
    const leader = this.#led.get(group);
    this.#led.delete(group);
    leader?.end(notLeader(group));
  }

  membersChanged(group: number): void {
    this.#led.get(group)?.membersChanged();
  }

  /** The time of a group's keys. It is never ahead. */
  timeOf(group: number, store: KvStore): number {
    return this.#led.get(group)?.timeMs ?? this.#provenTimeOf(store);
  }

  #provenTimeOf(store: KvStore): number {
    const { time } = store.expiring;
    return time === undefined ? this.#leases.timeOf(store) : groupTimeAt(time, this.#time.now());
  }

  /** The time of a group's keys if this node's wall clock is right. It includes downtime that is not confirmed yet. */
  presumedTimeOf(group: number, store: KvStore): number {
    const { node, runtime } = this.#context;
    const byWallClock = timeByWallClock(store.expiring.time?.origins ?? [], node.nodeId, runtime.wallClock());
    return Math.max(this.timeOf(group, store), byWallClock);
  }

  /** The time for a command that may be proposed now. @throws {FlotillaError} NotLeader, NotReady */
  timeForLog(group: number, { operation }: Command): NonNullable<Command['time']> {
    const time = this.#leases.timeForLog(group);
    return needsKeyTime(operation) ? { ...time, keyTimeMs: this.#led.get(group)?.timeMs } : time;
  }

  /** Whether a command may be proposed now. If not, pass it to `holdWrite`. */
  mayWrite(group: number, command: Command): boolean {
    return this.#led.get(group)?.isClear('write', command) !== false;
  }

  holdWrite(group: number, request: ExpiryRequest): void {
    this.#led.get(group)?.hold('write', request);
  }

  /**
   * Lets a read that has its read index go on once it meets no due key. A follower gives up soon, and names the leader.
   */
  beforeRead(group: number, request: ExpiryRequest): void {
    const leader = this.#led.get(group);
    if (leader !== undefined) return leader.hold('read', request);
    const { command, proceed } = request;
    this.#awaitDeletion(group, command, (isGone) => proceed(isGone ? undefined : this.#context.leaders.refusal(group)));
  }

  /**
   * A stale read leaves out the keys that are due by `timeOf`. After a downtime, it briefly waits for that to catch up.
   */
  beforeStaleRead(group: number, store: KvStore, { command, proceed }: ExpiryRequest): void {
    if (this.presumedTimeOf(group, store) <= this.timeOf(group, store) + CLOCK_TOLERANCE_MS) proceed();
    else this.#awaitDeletion(group, command, () => proceed());
  }

  #awaitDeletion(group: number, command: Command, done: (isGone: boolean) => void): void {
    const { groups, runtime } = this.#context;
    const machine = groups.machine(group);
    if (machine?.store.expiring.time === undefined) return done(true);
    const timeMs = this.presumedTimeOf(group, machine.store);
    const look = (left: number): void => {
      const isGone = !meetsDueKeys(machine.store, command, timeMs);
      if (isGone || left === 0) done(isGone);
      else runtime.setTimer(LOOK_MS, () => look(left - 1));
    };
    look(LOOKS_MAX);
  }

  stop(): void {
    this.#time.stop();
    this.#unlisten();
    for (const group of this.#led.keys()) this.removed(group);
  }
}
