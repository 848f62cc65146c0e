import type { LeaderChange, UncopiedSink } from '@flotilla/cluster/internal';
import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import {
  type Command,
  encodeCommand,
  fromOneByteString,
  keyspacePrefixLength,
  type LeaseListAnswer,
  LEASES_AT_ONCE_MAX,
  type LeaseState,
} from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire/internal';
import { groupTimeAt, type Lease } from '../lease/lease.js';
import { LeaseClock, type LeaseUpkeep } from '../lease/lease-clock.js';
import type { LeaseTable } from '../lease/lease-table.js';
import { LogBacklog } from '../lease/log-backlog.js';
import { machinesOf } from '../state-machine/kv-groups.js';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import type { KvStore } from '../store/kv-store.js';
import type { EndpointContext } from './endpoint-context.js';
import { notLeader } from './refusals.js';
import { RunningTime } from './running-time.js';

/** Delay before a refused request is retried, in ms. */
const RETRY_MS = 200;
/** How long a node that stops waits for its last checkpoints, in ms. */
const STOP_MS = 250;

/** Called when a keep-alive is safe from a change of leader, or with the reason why it is not. */
type Confirmation = (error?: FlotillaError) => void;

/** A group that this node leads in one term. */
interface LedGroup {
  readonly group: number;
  readonly term: number;
  /** No entry of an earlier term has a higher index. */
  readonly electedAt: number;
  /** Undefined until the group has leases, and the entries of earlier terms are applied. */
  clock: LeaseClock | undefined;
  /** No request is made before this time. Infinity while one is in flight. */
  idleFrom: number;
  /** Keep-alives and slow writes that wait for the next checkpoint. */
  readonly waiting: Confirmation[];
  /** Those that wait for the checkpoint in flight. */
  inFlight: Confirmation[];
  readonly backlog: LogBacklog;
  /** Slow writes that wait, in order. */
  readonly slowWrites: (() => void)[];
}

/**
 * Proposes the checkpoints and expiries of leases in the groups that this node leads; the log decides. In all its
 * groups it counts the time since the last checkpoint, in case it leads them next.
 */
export class LeaseKeeper {
  readonly #context: EndpointContext;
  readonly #time: RunningTime;
  readonly #led = new Map<number, LedGroup>();
  readonly #unlisten: () => void;
  readonly #now = (): number => this.#time.now();

  constructor(context: EndpointContext) {
    const { node, groups, runtime } = context;
    this.#context = context;
    this.#time = new RunningTime(runtime, () => this.#led.forEach((led) => this.#check(led)));
    for (const [group, machine] of machinesOf(groups)) this.#listen(group, machine);
    this.#unlisten = groups.onOpened((group, machine) => this.#listen(group, machine));
    for (const { group, leader, term } of node.groupStatuses()) {
      this.leaderChanged({ group, leader: leader ?? 0, term });
    }
  }

  #listen(group: number, machine: KvStateMachine): void {
    const applied = (): void => {
      const { time, size } = machine.store.leases;
      if (time.appliedAt === undefined && (size > 0 || time.loggedMs > 0))
        machine.store.leases.noteApplied(this.#time.now());
    };
    const restored = (): void => {
      machine.store.leases.onGranted = (lease) => this.#granted(group, lease);
      applied();
    };
    restored();
    machine.listen({ applied, restored });
  }

  #granted(group: number, lease: Lease): void {
    const led = this.#led.get(group);
    if (led === undefined) return;
    const isOfThisTerm = led.clock !== undefined || this.#context.node.groupStatus(group).appliedIndex > led.electedAt;
    if (isOfThisTerm) this.#confirmed(group, led.term).clock.granted(lease, this.#time.now());
    else this.#time.scheduleTick(this.#time.now());
  }

  /** This node won or lost the leadership of a group. */
  leaderChanged({ group, leader, term }: Pick<LeaderChange, 'group' | 'leader' | 'term'>): void {
    const leads = leader !== 0 && leader === this.#context.node.nodeId;
    if (leads && this.termOf(group) === term) return;
    this.removed(group);
    if (!leads) return;
    const electedAt = this.#context.node.groupStatus(group).lastIndex;
    this.#led.set(group, {
      group,
      term,
      electedAt,
      clock: undefined,
      idleFrom: -Infinity,
      waiting: [],
      inFlight: [],
      backlog: new LogBacklog(),
      slowWrites: [],
    });
    if (this.#needsClock(group)) this.#time.scheduleTick(-Infinity);
  }

  /** The group left this node. */
  removed(group: number): void {
    const waiting = this.#led.get(group)?.waiting ?? [];
    this.#led.delete(group);
    for (const confirm of waiting.splice(0)) confirm(notLeader(group, undefined));
  }

  /** A new replica has not seen how much time has passed since the last checkpoint. */
  membersChanged(group: number): void {
    this.#led.get(group)?.clock?.checkpointBy(-Infinity);
  }

  #needsClock(group: number): boolean {
    return (this.#context.groups.machine(group)?.store.leases.size ?? 0) > 0;
  }

  /** The time of a store's group, as far as this replica can prove it. */
  timeOf({ leases: { time } }: KvStore): number {
    return time.loggedMs === 0 ? 0 : groupTimeAt(time, this.#time.now());
  }

  /** The time for a command that is proposed now. @throws {FlotillaError} NotLeader, NotReady */
  timeForLog(group: number): NonNullable<Command['time']> {
    const { node, leaders } = this.#context;
    const led = this.#led.get(group);
    if (led === undefined) throw leaders.refusal(group);
    if (led.clock === undefined && node.groupStatus(group).appliedIndex < led.electedAt) {
      throw notReady('the new leader has not applied the entries of earlier terms yet');
    }
    const clock = led.clock ?? this.#confirmed(group, led.term).clock;
    return { term: led.term, timeMs: clock.timeAt(this.#time.now()) };
  }

  /** The term in which this node leads a group, or 0. A read of leases is valid only within this term. */
  termOf(group: number): number {
    return this.#led.get(group)?.term ?? 0;
  }

  /**
   * Renews leases, once a quorum has confirmed that this node leads the group in `term`. So no later leader can have
   * started its countdown earlier.
   *
   * @param done - Gets the time to live of each lease, 0 for those that have ended. Valid only if there is no error
   * @throws {FlotillaError} NotLeader
   */
  keepAlive(
    group: number,
    term: number,
    { keyspace, owner }: Command,
    ids: readonly number[],
    done: (ttlMs: number[], error?: FlotillaError) => void,
  ): void {
    const { led, clock, leases } = this.#confirmed(group, term);
    const now = this.#time.now();
    let confirmations: Confirmation[] | undefined;
    const ttlMs = ids.map((id) => {
      const lease = leases.get(keyspace, id, owner);
      if (lease === undefined || clock.isOver(lease)) return 0;
      const awaited = clock.keepAlive(lease, now);
      if (awaited === 'next') confirmations = led.waiting;
      else if (awaited === 'in flight') confirmations ??= led.inFlight;
      return lease.ttlMs;
    });
    if (confirmations === undefined) return done(ttlMs);
    confirmations.push((error) => done(ttlMs, error));
    this.#time.scheduleTick(now);
  }

  /**
   * Prepares for a write that may block the log. A keep-alive of a lease with a deadline must be logged, so it would
   * wait behind that write, and the holder would lose its lock. So the write waits until the leases are prepared.
   * Writes stay in order.
   *
   * @param backlogMs How long the links should need for `backlogBytes`, which include this write
   */
  beforeWrite(group: number, backlogMs: number, backlogBytes: number, write: () => void): void {
    const led = this.#led.get(group);
    if (led === undefined) return write();
    const isSlow = led.backlog.add(backlogMs, backlogBytes, this.#now);
    if (led.slowWrites.length === 0 && !(isSlow && this.#prepareLeases(led))) return write();
    if (led.slowWrites.push(write) > 1) return;
    led.waiting.push(() => led.slowWrites.splice(0).forEach((waiting) => waiting()));
    this.#time.scheduleTick(this.#time.now());
  }

  /** Returns true if a slow write must wait for the next checkpoint. A new leader first needs its clock. */
  #prepareLeases({ group, clock }: LedGroup): boolean {
    return clock?.beforeSlowWrite(this.#time.now()) ?? this.#needsClock(group);
  }

  /**
   * Lists one lease with its keys, or with `id` 0 all of the keyspace. An owner sees only its own, and no keys: its
   * token may not be allowed to read them.
   *
   * @throws {FlotillaError} NotLeader
   */
  list(group: number, term: number, { keyspace, owner }: Command, id: number): LeaseListAnswer {
    const { clock, leases } = this.#confirmed(group, term);
    const one = id === 0 ? undefined : leases.get(keyspace, id);
    const found: LeaseState[] = [];
    for (const lease of id === 0 ? leases.all() : one === undefined ? [] : [one]) {
      if (lease.keyspace !== keyspace || (owner !== undefined && lease.owner !== owner)) continue;
      if (found.length === LEASES_AT_ONCE_MAX) return { kind: 'leaseList', leases: found, more: true, keys: [] };
      found.push(this.#stateOf(clock, lease));
    }
    const keys = [...((owner === undefined ? one?.keys : undefined) ?? [])]
      .sort()
      .map((key) => fromOneByteString(key, keyspacePrefixLength(key)));
    return { kind: 'leaseList', leases: found, more: false, keys };
  }

  #stateOf(clock: LeaseClock, lease: Lease): LeaseState {
    const { id, ttlMs, keys } = lease;
    const leftMs = clock.isOver(lease) ? 0 : Math.ceil(clock.endOf(lease) - this.#time.now());
    return { lease: id, ttlMs, remainingMs: Math.min(Math.max(0, leftMs), ttlMs), keyCount: keys?.size ?? 0 };
  }

  /** Call it when the entries of earlier terms are applied. */
  #confirmed(group: number, term: number): { led: LedGroup; clock: LeaseClock; leases: LeaseTable } {
    const led = this.#led.get(group);
    const store = this.#context.groups.machine(group)?.store;
    if (led?.term !== term || store === undefined) throw notLeader(group, this.#context.node.leaderHint(group));
    if (led.clock === undefined) {
      const now = this.#time.now();
      led.clock = new LeaseClock(term, store.leases, led.backlog, now, () => this.#time.pausedMs);
      if (led.slowWrites.length > 0) {
        led.backlog.delayUntil(now);
        led.clock.beforeSlowWrite(now);
        led.clock.checkpointBy(now);
      }
    }
    return { led, clock: led.clock, leases: store.leases };
  }

  #check(led: LedGroup): void {
    const now = this.#time.now();
    const { clock } = led;
    if (now < led.idleFrom) return;
    if (clock === undefined)
      return led.slowWrites.length > 0 || this.#needsClock(led.group) ? this.#startClock(led) : undefined;
    const dueAt = clock.nextDue();
    if (dueAt > now) this.#time.scheduleTick(dueAt);
    else this.#propose(led, clock, clock.takeDue(now));
  }

  #startClock(led: LedGroup): void {
    const { group, term } = led;
    const ready = (): void => {
      if (this.#led.get(group) === led) this.#confirmed(group, term);
      this.#settled(led, undefined);
    };
    led.idleFrom = Infinity;
    this.#context.node.submitRead(group, { ready, failed: (_slot, error) => this.#settled(led, error) }, 0);
  }

  #propose(led: LedGroup, clock: LeaseClock, operations: readonly LeaseUpkeep[]): void {
    led.inFlight = led.waiting.splice(0);
    let left = operations.length;
    let failure: FlotillaError | undefined;
    const finish = (): void => {
      clock.settled(failure === undefined);
      this.#settled(led, failure);
      for (const confirm of led.inFlight.splice(0)) confirm(failure);
    };
    const ended = (error?: FlotillaError): void => {
      failure ??= error;
      if (--left === 0) finish();
    };
    const sink: UncopiedSink = {
      leavesBytesUnchanged: true,
      applied: (_slot, group, _index, term) => ended(term === led.term ? undefined : notLeader(group, undefined)),
      failed: (_slot, error) => ended(error),
    };
    led.idleFrom = Infinity;
    if (left === 0) finish();
    for (const operation of operations) {
      const command = encodeCommand({ keyspace: 0, operation });
      this.#context.node.submit(led.group, encodeSessionEnvelope({ kind: 'bare', command }), sink, 0);
    }
  }

  #settled(led: LedGroup, failure: FlotillaError | undefined): void {
    led.idleFrom = this.#time.now() + (failure === undefined ? 0 : RETRY_MS);
    this.#time.scheduleTick(led.idleFrom);
  }

  /** Logs the time once more, so that a restart loses none. Resolves soon, even if that fails. */
  async stop(): Promise<void> {
    this.#time.stop();
    this.#unlisten();
    const checkpoints = [...this.#led.values()].flatMap((led) => this.#lastCheckpoint(led) ?? []);
    for (const group of this.#led.keys()) this.removed(group);
    if (checkpoints.length === 0) return;
    const done = new AbortController();
    await Promise.race([Promise.all(checkpoints), delay(this.#context.runtime, STOP_MS, done.signal)]);
    done.abort();
  }

  #lastCheckpoint(led: LedGroup): Promise<unknown> | undefined {
    const { clock, idleFrom, waiting, group } = led;
    if (clock === undefined || idleFrom === Infinity || !this.#needsClock(group)) return undefined;
    const logged = new Promise((resolve) => waiting.push(resolve));
    clock.checkpointBy(-Infinity);
    this.#propose(led, clock, clock.takeDue(this.#time.now()));
    return logged;
  }
}
