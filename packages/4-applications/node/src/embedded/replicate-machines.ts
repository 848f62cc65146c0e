import type { FlotillaClient, InstanceOptions } from '@flotilla/client';
import { OPEN_TELEMETRY } from '@flotilla/client/internal/machine';
import { JOIN_OPTION } from '@flotilla/cluster/internal';
import {
  check,
  checkNoneUnset,
  checkOptions,
  FLAG,
  FUNCTION,
  invalidArgument,
  invalidConfig,
  isMap,
  POSITIVE,
  record,
  TEXT,
} from '@flotilla/errors/internal';
import type { AnyMachine, Machines, MemberOfMachines, OpenTelemetry, TimerFailure } from '@flotilla/machine';
import {
  deploysOf,
  effectNamesOf,
  machinesByName,
  memberOf,
  releaseNameOf,
  storesOfMachines,
} from '@flotilla/machine/internal';
import { inOwnContext } from '../lifecycle/own-context.js';
import { loadDatabases } from '../tenants/member-databases.js';
import { tenantsOnMember } from '../tenants/tenants-on-member.js';
import type { ServeOptions } from './embedded-server.js';
import { codeOfProgram } from './program-code.js';
import { embeddedServerOf, startEmbedded } from './start-embedded.js';

/** The addresses of a member and its cluster, as a list. */
interface MemberList extends Omit<ServeOptions, 'listen' | 'seeds' | 'nodeId'> {
  /** This process: one of the ids in `members`. */
  readonly id: number;
  /** Addresses by id, such as `{ 1: 'ws://10.0.0.1:7001', … }`. The first members all list the same. */
  readonly members: Readonly<Record<number, string>> | ReadonlyMap<number, string>;
  /** With an empty folder, joins the others and never founds a cluster (default false). */
  readonly join?: boolean;
  /** Where to listen, if that is not this member's address in the list, as behind a forwarded port. */
  readonly listen?: ServeOptions['listen'];
}

/** Options for `replicate` with a machine of `defineMachine`: those of `serve`, with `seeds` or a list of `members`. */
export type MemberOptions<M extends AnyMachine> = (ServeOptions | MemberList) & {
  /** The result of `defineMachine` or `defineDatabase`. */
  readonly machine: M;
  /** Called on the leader for each timer whose command threw. Default: the failure goes to the log or the console. */
  readonly onTimerFailed?: (failure: TimerFailure) => void;
  /** The module `@opentelemetry/api`. With it, commands, effects and messages become spans in their caller's trace. */
  readonly openTelemetry?: OpenTelemetry;
  /**
   * A name for this release of your program, such as a commit hash, of up to 128 characters. The status shows it. A
   * member with peers needs it only if Flotilla cannot read the files that define its machines.
   */
  readonly release?: string | undefined;
};

/** Options for `replicate` with several machines. */
export type MachinesOptions<All extends Machines> = (ServeOptions | MemberList) &
  Pick<MemberOptions<AnyMachine>, 'onTimerFailed' | 'openTelemetry' | 'release'> & {
    /** Results of `defineMachine` and `defineDatabase`. Their data is stored under these names, so a name must stay. */
    readonly machines: All;
  };

/** The options of a member with `machine`, `machines`, or both. */
export type TypedOptions = (MemberOptions<AnyMachine> | MachinesOptions<Machines>) & {
  readonly machine?: AnyMachine;
  readonly machines?: Machines;
};

/** `replicate` for the results of `defineMachine` and `defineDatabase`. */
export async function replicateMachines(options: TypedOptions): Promise<MemberOfMachines<Machines>> {
  const { machine, machines: named, onTimerFailed, openTelemetry, release, ...rest } = options;
  const machines = machinesByName({ machine, machines: named });
  checkOptions(options, { onTimerFailed: FUNCTION, openTelemetry: OPEN_TELEMETRY });
  const serveOptions = 'members' in rest || 'id' in rest ? fromList(rest as MemberList) : (rest as ServeOptions);
  const databases = await loadDatabases(machines, serveOptions);
  const name = releaseNameOf(release);
  const code = codeOfProgram(machines, name, serveOptions);
  const hasEffects = effectNamesOf(machines.values()).length > 0;
  const opened = Promise.withResolvers<Pick<Parameters<typeof memberOf>[0], 'client'>>();
  const client = async (call: InstanceOptions): Promise<FlotillaClient> => (await opened.promise).client(call);
  const started = await startEmbedded(serveOptions, ({ calls }) => {
    const { groups, drain, finishUpgrade } = storesOfMachines(machines, {
      onTimerFailed,
      openTelemetry,
      client,
      // A log gets them as events.
      printsFailures: (serveOptions.logger ?? serveOptions.log) === undefined,
      // An effect may call its own member, and must be able to finish while that stops.
      inOwnContext: hasEffects ? (run) => inOwnContext(() => calls.admitCallsOf(run)) : inOwnContext,
    });
    const deploys = deploysOf(groups, { client, name, code });
    return { groups, deploys, databases, drain, openTelemetry, beforeHandOver: finishUpgrade };
  });
  const { gateway, groups } = started.open;
  const deploys = deploysOf(groups);
  let refusal: Error | undefined;
  deploys.accepted.catch((error: unknown) => (refusal = error as Error));
  opened.resolve(gateway);
  const server = embeddedServerOf(started);
  const ownClient = (call: InstanceOptions): FlotillaClient | Promise<FlotillaClient> =>
    refusal === undefined ? (gateway.connected ?? gateway.client(call)) : Promise.reject(refusal);
  const tenants = [...(databases?.byName.keys() ?? [])].map(
    (each) => [each, tenantsOnMember(each, started, ownClient)] as const,
  );
  return memberOf({
    machines,
    server,
    deploys,
    tenants: new Map(tenants),
    client: ownClient,
    gate: started.lifecycle.calls,
  });
}

function fromList(options: MemberList): ServeOptions {
  checkNoneUnset(options, JOIN_OPTION);
  const { id, members, join, ...rest } = options;
  const clash = ['seeds', 'nodeId'].find((name) => name in rest);
  if (clash !== undefined) throw invalidConfig(clash, 'give either id and members, or listen and seeds');
  check('id', id, POSITIVE);
  checkOptions({ join }, { join: FLAG });
  const listed = isMap(members) ? [...members] : Object.entries(record('members', members));
  for (const [key, address] of listed) {
    check(`the id ${key} in members`, Number(key), POSITIVE);
    check(`members[${key}]`, address, TEXT);
  }
  const addresses = new Map(listed.map(([key, address]) => [Number(key), String(address)]));
  const own = addresses.get(id);
  if (own === undefined)
    throw invalidArgument('id', `${id} is not among the members: ${[...addresses.keys()].join(', ')}`);
  return {
    // Five listed members are meant to survive two failures.
    ...(addresses.size >= 5 && { replicationFactor: 5 }),
    ...(join === true && { existingCluster: true }),
    ...(addresses.size === 1 && { founders: 1 }),
    advertise: [own],
    ...rest,
    listen: rest.listen ?? own,
    nodeId: id,
    seeds: [...addresses.values()],
  };
}
