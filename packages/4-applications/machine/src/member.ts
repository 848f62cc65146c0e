import type { CallOptions, FlotillaClient, InstanceOptions, Instances, Tenants, TenantTypes } from '@flotilla/client';
import type { CallGate } from '@flotilla/client/internal';
import type { ClusterNode, Readiness } from '@flotilla/cluster';
import { badArgument } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type { TenantCopies } from './databases/tenant-copies.js';
import type { ProgramDeploys } from './deploys/program-deploys.js';
import type { AnyMachine } from './machine-types.js';
import { instancesOf } from './instances.js';
import { type MemberChanges, memberChangesOf } from './member-changes.js';
import type { Machines, MachinesByName } from './named-machines.js';

/** A member of a cluster that runs a machine. It takes calls for all instances, wherever their replicas are. */
export interface Member<M extends AnyMachine> extends Instances<M>, MemberChanges, AsyncDisposable {
  /** The node itself: status, metrics, members and groups. */
  readonly node: ClusterNode;
  /**
   * Resolves once this member serves; rejects with what made it fail. Calls wait for that by themselves. A member that
   * joins two others also waits until it votes, so that one of them may then stop.
   */
  ready(wait?: AbortSignal | CallOptions): Promise<void>;
  /** What `/readyz` would answer now, for a health route of the program. */
  readiness(): Readiness;
  /**
   * A client for keys and locks, with all rights, which reaches this member without a socket. Waits as `ready` does. It
   * needs no closing: `stop` releases its locks, and ends its watches.
   */
  client(wait?: AbortSignal | CallOptions): Promise<FlotillaClient>;
  /** Reads the files of the certificates again now. If they are invalid, it logs why and keeps the previous ones. */
  reloadCertificates(): Promise<void>;
  /**
   * Refuses new calls with a definite Shutdown, and waits up to `stopGraceMs` for running calls and effects. Then hands
   * over leadership, and closes everything. Idempotent.
   */
  stop(): Promise<void>;
}

/** A member of a cluster that runs several machines. */
export interface MemberOfMachines<All extends Machines> extends Omit<Member<AnyMachine>, keyof Instances<AnyMachine>> {
  /** The tenants of one of its databases. @throws {FlotillaError} InvalidArgument */
  machine<Name extends keyof All & string>(
    name: Name & (All[Name] extends TenantTypes ? unknown : never),
  ): Tenants<Extract<All[Name], TenantTypes>> & TenantCopies;
  /** The instances of one of them. @throws {FlotillaError} InvalidArgument */
  machine<Name extends keyof All & string>(name: Name): Instances<All[Name]>;
}

/** A running server with `storesOfMachines`, and how to reach it. */
export interface MemberParts {
  readonly machines: MachinesByName;
  readonly server: Omit<MemberOfMachines<Machines>, 'machine' | keyof MemberChanges>;
  /** The node's client of its own cluster. */
  readonly client: (options: InstanceOptions) => FlotillaClient | Promise<FlotillaClient>;
  readonly gate: CallGate;
  readonly deploys: ProgramDeploys;
  /** The tenants of each database among the machines, by its name. */
  readonly tenants?: ReadonlyMap<string, object>;
}

/** Makes a node a member that takes calls. It is a client of its own cluster, which finds leaders and retries. */
export function memberOf({
  machines,
  server,
  client,
  gate,
  deploys,
  tenants,
}: MemberParts): MemberOfMachines<Machines> {
  const { node } = server;
  const instances = new Map(
    [...machines].map(([name, machine]) => [
      name,
      (tenants?.get(name) as Instances<AnyMachine> | undefined) ??
        instancesOf(machine, client, deploys.callerOf(name), name, gate),
    ]),
  );
  return {
    ...instances.get(DEFAULT_MACHINE),
    machine(name: string): never {
      const found = instances.get(name);
      if (found === undefined) throw badArgument('name', `be one of ${[...instances.keys()].join(', ')}`, name);
      return found as never;
    },
    ...memberChangesOf(node),
    ...server,
  };
}
