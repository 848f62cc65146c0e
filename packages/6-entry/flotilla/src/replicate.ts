import type { Tenants, TenantTypes } from '@flotilla/client';
import { record } from '@flotilla/errors/internal';
import type { AnyMachine, Machines, Member, MemberOfMachines, TenantCopies } from '@flotilla/machine';
import type { GroupServer, ReplicateOptions } from '@flotilla/node';
import {
  closingOnFailure,
  type MachinesOptions,
  type MemberOptions,
  replicateBytes,
  replicateMachines,
  type TypedOptions,
} from '@flotilla/node/internal/server';
import { type BytesMember, type BytesMemberOptions, replicateGroups } from './replicate-groups.js';

type OptionsFor<M, All extends Machines> = unknown extends M
  ? ReplicateOptions
  : [M] extends [undefined]
    ? MachinesOptions<All>
    : [M] extends [{ readonly commands: unknown }]
      ? MemberOptions<AnyMachine> & { readonly machines?: All }
      : [M] extends [(...args: never) => unknown]
        ? BytesMemberOptions
        : ReplicateOptions;

/**
 * Runs a database without a name, which clients and tokens call `default`, and perhaps named machines beside it. A
 * program that began with `replicateSqlite` keeps its tenants this way.
 */
export function replicate<D extends AnyMachine & TenantTypes, All extends Machines = Record<never, never>>(
  options: MemberOptions<D> & { readonly machines?: All },
): Promise<Tenants<D> & TenantCopies & MemberOfMachines<All>>;
/**
 * Adds named machines to a program that began with one. That one stays in `machine`, and so keeps its instances.
 * Clients and tokens call it `default`.
 */
export function replicate<M extends AnyMachine, All extends Machines>(
  options: MachinesOptions<All> & { readonly machine: M },
): Promise<Member<M> & MemberOfMachines<All>>;
/**
 * Runs this process as one member of a cluster that replicates several machines and databases. It
 * resolves and rejects as for one machine.
 *
 * @example
 * const counter = defineMachine({ initial: () => ({ total: 0 }), commands: { count: (state) => ++state.total } });
 * const member = await replicate({ machines: { counter }, folder: 'data', listen: 'ws://127.0.0.1:7101' });
 * console.log(await member.machine('counter').of('visits').count());
 */
export function replicate<All extends Machines>(options: MachinesOptions<All>): Promise<MemberOfMachines<All>>;
/**
 * Runs this process as one member of a cluster that replicates a machine of `defineMachine`. Resolves once it listens,
 * which is before the cluster is founded; calls wait for that. `stop`, or `await using`, closes everything.
 *
 * Rejects with InvalidArgument, InvalidConfig, AddressInUse, StorageLocked, StorageCorrupt, StorageFailed, StorageFull
 * or IncompatibleVersion.
 *
 * @example
 * const machine = defineMachine({ initial: () => ({ total: 0 }), commands: { count: (state) => ++state.total } });
 * const member = await replicate({ machine, folder: 'data', listen: 'ws://127.0.0.1:7101' });
 * console.log(await member.of('visits').count());
 */
export function replicate<M extends AnyMachine>(options: MemberOptions<M>): Promise<Member<M>>;
/**
 * Runs this process as one member of a cluster that has a state machine over bytes in each group. Resolves once it
 * listens; `call` and `query` wait for the cluster. Rejects as for a typed machine.
 */
export function replicate(options: BytesMemberOptions): Promise<BytesMember>;
/**
 * Runs this process as one member of a replicated state machine over bytes: opens the folder, listens, connects to the
 * others and takes part. Resolves before a leader is known; `propose` and `read` wait for one. `stop`, or
 * `await using`, ends it and closes everything.
 *
 * Rejects with InvalidArgument, InvalidConfig, AddressInUse, StorageLocked, StorageCorrupt, StorageFailed or
 * IncompatibleVersion.
 */
export function replicate(options: ReplicateOptions): Promise<GroupServer>;
/**
 * If no form above fits, TypeScript explains only the last. This one picks the form by `machine`, so that the message
 * names the option that is wrong.
 */
export function replicate<M = undefined, All extends Machines = Machines>(
  options: { readonly machine?: M } & NoInfer<OptionsFor<M, All>>,
): Promise<M extends AnyMachine ? Member<M> : GroupServer>;
export async function replicate(options: TypedOptions | BytesMemberOptions | ReplicateOptions): Promise<unknown> {
  record('options', options);
  return await closingOnFailure<unknown>(options, () => {
    if (makesMachines(options)) return replicateGroups(options);
    return isTyped(options) ? replicateMachines(options) : replicateBytes(options);
  });
}

function makesMachines(options: { readonly machine?: unknown }): options is BytesMemberOptions {
  return typeof options.machine === 'function';
}

/** A definition that `defineMachine` has not seen counts too, so that its error says so. */
function isTyped(options: { readonly machine?: unknown }): options is TypedOptions {
  if ('machines' in options) return true;
  const { machine } = options;
  return typeof machine === 'object' && machine !== null && 'commands' in machine && !('apply' in machine);
}
