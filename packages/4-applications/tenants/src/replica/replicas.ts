import {
  type ClusterNode,
  type MemberServices,
  resultKnownTo,
  servicesOf,
  type SessionLayer,
} from '@flotilla/cluster/internal';
import { groupNotFound } from '@flotilla/kv/internal/endpoint';
import type { SessionCommand } from '@flotilla/wire';
import { SnapshotBases } from './snapshot-bases.js';
import type { TenantMachine } from './tenant-machine.js';
import { checkOpen, replicaClosed, type TenantReplica } from './tenant-replica.js';

interface Machines {
  readonly tenants: TenantMachine;
  readonly sessions: SessionLayer;
}

/** The replicas on one member. */
export class Replicas {
  readonly bases: SnapshotBases = new SnapshotBases();
  readonly #machines = new Map<number, Machines>();
  readonly #catchingUp = new WeakMap<TenantReplica, Promise<void>>();

  add(group: number, machines: Machines): void {
    this.#machines.set(group, machines);
  }

  drop(group: number): void {
    this.#machines.delete(group);
  }

  /** Those that are open. */
  all(): TenantReplica[] {
    return [...this.#machines.values()].flatMap(({ tenants }) => tenants.replica ?? []);
  }

  find(group: number): TenantReplica | undefined {
    return this.#machines.get(group)?.tenants.replica;
  }

  /** @throws {FlotillaError} GroupNotFound, NotReady */
  require(group: number): TenantReplica {
    const replica = this.find(group);
    if (replica !== undefined) return replica;
    throw this.#machines.has(group) ? replicaClosed(group) : groupNotFound(group);
  }

  /** The result that a command would get from its session, without running. Undefined if it is new. */
  knownResult(group: number, request: SessionCommand): Uint8Array | undefined {
    const machines = this.#machines.get(group);
    return machines && resultKnownTo(machines.sessions, request);
  }

  /**
   * Resolves to a replica whose files may be read. After a restart, they may be ahead of its checkpoint. They hold only
   * committed changes, so replaying the log up to a new read index makes them right. Rejects as a read does.
   */
  async caughtUp(node: ClusterNode, group: number, signal: AbortSignal): Promise<TenantReplica> {
    const replica = this.require(group);
    if (replica.isCaughtUp) return replica;
    let read = this.#catchingUp.get(replica);
    if (read === undefined) {
      read = (servicesOf(node) as MemberServices).readWithQuorum(group, signal);
      this.#catchingUp.set(replica, read);
    }
    await read.finally(() => this.#catchingUp.delete(replica));
    checkOpen(replica);
    replica.isCaughtUp = true;
    return replica;
  }
}
