import type { LeaderChange, ProposalSink } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import type { Lease } from '../lease/lease.js';
import { LeaseClock } from '../lease/lease-clock.js';
import type { LeaseTable } from '../lease/lease-table.js';
import { encodeCommand } from '../protocol/command-codec.js';
import { type LeaseListAnswer, LEASES_AT_ONCE_MAX, type LeaseState } from '../protocol/lease-operation.js';
import { keyspacePrefixLength } from '../protocol/keyspace.js';
import { fromOneByteString } from '../protocol/one-byte-string.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import type { EndpointNode } from './endpoint-node.js';
import { notLeader } from './refusals.js';
import { SlotTable } from './slot-table.js';

/** Leases that end within so short a time end together, in ms. */
const GATHER_MS = 20;
/** Until an expiry that was refused is proposed again, in ms. */
const RETRY_MS = 200;
/** The longest interval between checks while leases exist, in ms. */
const LOOK_MS = 200;
/** A longer gap between checks means that the node was paused or its clock jumped, in ms. */
const LATE_MS = 50;

interface Expiry {
  readonly group: number;
  readonly clock: LeaseClock;
  readonly leases: readonly Lease[];
}

/**
 * Measures leases in the groups that this node leads, and proposes to end those whose time is over; the log decides.
 * Followers measure nothing.
 */
export class LeaseKeeper implements ProposalSink {
  readonly #node: EndpointNode;
  readonly #groups: KvGroups;
  readonly #runtime: Runtime;
  /** Of each group that this node leads. */
  readonly #clocks = new Map<number, LeaseClock>();
  readonly #expiries = new SlotTable<Expiry>();
  readonly #unlisten: () => void;
  #timer: Timer | undefined;
  /** When the next look is due, by the runtime's clock. */
  #wakeAt = Infinity;
  /** Time in which this node stood still, in ms. */
  #stoodMs = 0;
  #isStopped = false;

  constructor(node: EndpointNode, groups: KvGroups, runtime: Runtime) {
    this.#node = node;
    this.#groups = groups;
    this.#runtime = runtime;
    groups.mayUseLeases = () => node.mayUse?.(2) ?? true;
    for (const group of groups.groups()) {
      const machine = groups.machine(group);
      if (machine !== undefined) this.#listen(group, machine);
    }
    this.#unlisten = groups.onOpened((group, machine) => this.#listen(group, machine));
    for (const { group, leader, term } of node.groupStatuses()) {
      this.leaderChanged({ group, leader: leader ?? 0, term });
    }
  }

  #listen(group: number, machine: KvStateMachine): void {
    const follow = (): void => {
      machine.store.leases.onGranted = (lease) => this.#granted(group, machine.store.leases, lease);
    };
    follow();
    machine.listen({ applied: () => undefined, restored: follow });
  }

  #granted(group: number, leases: LeaseTable, lease: Lease): void {
    const clock = this.#clocks.get(group);
    if (clock === undefined) return;
    clock.renew(leases, lease, this.#now());
    this.#by(clock.endOf(lease));
  }

  /** This node became the leader of a group, or is it no longer. */
  leaderChanged({ group, leader, term }: Pick<LeaderChange, 'group' | 'leader' | 'term'>): void {
    if (leader === 0 || leader !== this.#node.nodeId) {
      this.#clocks.delete(group);
      return;
    }
    if (this.#clocks.get(group)?.term === term) return;
    const clock = new LeaseClock(term, this.#now());
    this.#clocks.set(group, clock);
    const leases = this.#leasesOf(group);
    if (leases !== undefined) this.#by(clock.nextEnd(leases));
  }

  /** The group left this node. */
  removed(group: number): void {
    this.#clocks.delete(group);
  }

  #leasesOf(group: number): LeaseTable | undefined {
    return this.#groups.machine(group)?.store.leases;
  }

  /** The term in which this node leads a group; 0: it does not. What is read of leases holds for this term alone. */
  termOf(group: number): number {
    return this.#clocks.get(group)?.term ?? 0;
  }

  /**
   * Starts the time to live of leases again, once a quorum has confirmed that this node leads the group in `term`. So
   * no later leader can have begun to measure before.
   *
   * @returns the time to live of each lease, 0 for those that have ended.
   * @throws {FlotillaError} NotLeader
   */
  keepAlive(group: number, term: number, keyspace: number, ids: readonly number[]): number[] {
    const { clock, leases } = this.#led(group, term);
    const now = this.#now();
    return ids.map((id) => {
      const lease = leases.get(keyspace, id);
      if (lease === undefined || clock.isOver(lease)) return 0;
      clock.renew(leases, lease, now);
      return lease.ttlMs;
    });
  }

  /** One lease of a keyspace with its keys, or all (`id` 0) without. @throws {FlotillaError} NotLeader */
  list(group: number, term: number, keyspace: number, id: number): LeaseListAnswer {
    const { clock, leases } = this.#led(group, term);
    const one = id === 0 ? undefined : leases.get(keyspace, id);
    const found: LeaseState[] = [];
    for (const lease of id === 0 ? leases.all() : one === undefined ? [] : [one]) {
      if (lease.keyspace !== keyspace) continue;
      if (found.length === LEASES_AT_ONCE_MAX) return { kind: 'leaseList', leases: found, more: true, keys: [] };
      found.push(this.#stateOf(clock, lease));
    }
    const keys = [...(one?.keys ?? [])].sort().map((key) => fromOneByteString(key, keyspacePrefixLength(key)));
    return { kind: 'leaseList', leases: found, more: false, keys };
  }

  #stateOf(clock: LeaseClock, lease: Lease): LeaseState {
    const remainingMs = clock.isOver(lease) ? 0 : Math.max(0, Math.ceil(clock.endOf(lease) - this.#now()));
    return { lease: lease.id, ttlMs: lease.ttlMs, remainingMs, keyCount: lease.keys?.size ?? 0 };
  }

  #led(group: number, term: number): { readonly clock: LeaseClock; readonly leases: LeaseTable } {
    const clock = this.#clocks.get(group);
    const leases = this.#leasesOf(group);
    if (clock === undefined || clock.term !== term || leases === undefined) {
      throw notLeader(group, this.#node.leaderHint(group));
    }
    return { clock, leases };
  }

  /**
   * The time that this node has been running. Pauses do not count against leases, since keep-alives were waiting
   * unread.
   */
  #now(): number {
    const now = this.#runtime.now();
    const lateMs = now - this.#wakeAt;
    if (lateMs > LATE_MS) {
      this.#stoodMs += lateMs;
      this.#wakeAt = now;
    }
    return now - this.#stoodMs;
  }

  /** Looks at the leases at a time, if it does not look before. */
  #by(time: number): void {
    if (time === Infinity || this.#isStopped) return;
    const delayMs = Math.min(Math.max(time - this.#now(), GATHER_MS), LOOK_MS);
    const wakeAt = this.#runtime.now() + delayMs;
    if (wakeAt >= this.#wakeAt) return;
    this.#timer?.cancel();
    this.#wakeAt = wakeAt;
    this.#timer = this.#runtime.setTimer(delayMs, () => this.#look());
  }

  #look(): void {
    const now = this.#now();
    this.#wakeAt = Infinity;
    const expiries: Expiry[] = [];
    for (const [group, clock] of this.#clocks) {
      const leases = this.#leasesOf(group);
      if (leases === undefined || leases.size === 0) continue;
      for (let over = clock.takeOver(leases, now); over.length > 0; over = clock.takeOver(leases, now)) {
        expiries.push({ group, clock, leases: over });
      }
      this.#by(clock.nextEnd(leases));
    }
    for (const expiry of expiries) this.#propose(expiry);
  }

  #propose(expiry: Expiry): void {
    const leases = expiry.leases.map(({ keyspace, id }) => ({ keyspace, lease: id }));
    const command = encodeCommand({ keyspace: 0, operation: { kind: 'leaseExpire', leases } });
    const envelope = encodeSessionEnvelope({ kind: 'bare', command });
    this.#node.submit(expiry.group, envelope, this, this.#expiries.put(expiry));
  }

  applied(slot: number): void {
    this.#expiries.take(slot);
  }

  failed(slot: number, _error: FlotillaError): void {
    const expiry = this.#expiries.take(slot);
    if (expiry !== undefined) this.#runtime.setTimer(RETRY_MS, () => this.#putBack(expiry));
  }

  /** Also after losing leadership: the node may lead again, and then needs every lease in the order. */
  #putBack({ group, clock, leases: over }: Expiry): void {
    const leases = this.#leasesOf(group);
    if (leases === undefined) return;
    clock.putBack(leases, over);
    if (this.#clocks.has(group)) this.#by(this.#now());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#unlisten();
  }
}
