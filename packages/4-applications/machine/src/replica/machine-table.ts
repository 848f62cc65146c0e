import { invalidArgument, invalidConfig, notReady, shown } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { isDatabase } from '../databases/database.js';
import { isTenantAt } from '../databases/stored-work.js';
import type { TenantQueue, TenantRoute } from '../databases/tenant-route.js';
import type { Deploys } from '../deploys/deploys.js';
import type { RecordedCall } from '../deploys/known-calls.js';
import type { MemberDeploys } from '../deploys/member-deploys.js';
import type { TypedCalls } from '../deploys/typed-calls.js';
import type { OrderedWork } from '../deploys/waiting-work.js';
import { type InstanceAddress, STORED_PREFIX } from '../instance/instance-address.js';
import { MachineCode, type NeededCommand } from '../instance/machine-code.js';
import type { Leadership } from '../leader/leadership.js';
import { KEEP_DEFAULT_MACHINE } from '../named-machines.js';
import type { StoredInstance } from '../outbox/outbox-keeper.js';
import type { MemberNode } from './member-node.js';
import type { MemberCode } from './member-code.js';

/** Begins the keys of the default machine's instances in a `KvStore`. */
const STORED_DEFAULT_PREFIX = `${STORED_PREFIX}{`;

/** The machines of this member, and what it answers for one that it cannot run. */
export class MachineTable {
  readonly names: readonly string[];
  readonly #codes: ReadonlyMap<string, MachineCode>;
  readonly #databases: ReadonlySet<string>;
  readonly #members: MemberCode;
  readonly #leadership: Leadership;
  readonly #tenants: () => TenantRoute | undefined;
  readonly #deploys: () => MemberDeploys | undefined;
  #hasStrandedInstances = false;

  constructor(
    { machines, tenants, deploys }: Pick<MemberNode, 'machines' | 'tenants' | 'deploys'>,
    members: MemberCode,
    leadership: Leadership,
  ) {
    this.#tenants = tenants;
    this.#deploys = deploys;
    this.#codes = new Map([...machines].map(([name, machine]) => [name, new MachineCode(machine)]));
    this.names = [...machines.keys()];
    this.#databases = new Set(this.names.filter((name) => isDatabase(machines.get(name))));
    this.#members = members;
    this.#leadership = leadership;
  }

  codeOf(machine: string): MachineCode | undefined {
    return this.#codes.get(machine);
  }

  /** Undefined if this member lacks the machine, or takes no part in deploys, as in a tab. */
  deploysOf(machine: string): Deploys | undefined {
    return this.#deploys()?.byMachine.get(machine);
  }

  /** The same for the calls of a typed machine. */
  callsOf(machine: string): TypedCalls | undefined {
    return this.#deploys()?.typed.get(machine);
  }

  /** Why a timer or a message must wait for another release, if it must. @throws {FlotillaError} NotReady */
  obstacleToWork(machine: string, work: OrderedWork): string | undefined {
    const code = this.#codes.get(machine);
    if (work.deploy === undefined || code === undefined) return undefined;
    return this.deploysOf(machine)?.obstacleToWork(
      work,
      code.commandIn(this.#members.knownVersion(machine), work.name),
    );
  }

  /** See `Post.ordered`. */
  ordered(machine: string, work: RecordedCall): number | undefined {
    const deploys = this.deploysOf(machine);
    deploys?.noteOrdered(work);
    return deploys?.orderingDeploy;
  }

  /** Call it periodically. It looks for instances of the default machine, if this member does not run that. */
  survey(groups: KvGroups): void {
    this.#hasStrandedInstances =
      !this.#codes.has(DEFAULT_MACHINE) &&
      groups.groups().some((group) => {
        const [[first] = ['']] = groups.machine(group)?.store.ascending(STORED_DEFAULT_PREFIX, 'live') ?? [];
        return first.startsWith(STORED_DEFAULT_PREFIX);
      });
  }

  /**
   * The code for an instance; undefined if this member has none.
   *
   * @throws {FlotillaError} InvalidConfig if a program has given its single machine a name, which would seem to empty
   * it
   */
  find(store: KvStore, { machine, stored }: InstanceAddress): MachineCode | undefined {
    const code = this.#codes.get(machine);
    if (code === undefined || this.#codes.has(DEFAULT_MACHINE)) return code;
    // The survey may not have seen the replayed log yet. The unnamed instance with this key is in the same store.
    const unnamed = STORED_PREFIX + stored.slice(stored.indexOf('{'));
    if (!this.#hasStrandedInstances && store.latest(unnamed) === undefined) return code;
    throw invalidConfig('machine', 'is missing', { message: `${KEEP_DEFAULT_MACHINE}. Nothing was changed` });
  }

  /** @throws {FlotillaError} InvalidArgument if no member is known to take such a message */
  checkReceiver(machine: string, command: string, key: string | undefined): void {
    if (this.#databases.has(machine)) this.#tenants()?.checkKey(key);
    const code = this.#codes.get(machine);
    if (code === undefined && !this.#members.mayBeRun(machine)) throw this.#noMachine(machine);
    if (code?.hasInAnyVersion(command) !== false) return;
    throw invalidArgument('command', `the machine ${shown(machine)} has no command ${shown(command)}`);
  }

  /** See `Post.parametersOf`. */
  parametersOf(machine: string, command: string): number {
    return this.#codes.get(machine)?.parametersOf(command).read ?? 0;
  }

  /** Whether this member has the code for a timer. */
  canTake({ machine, ...timer }: NeededCommand & { readonly machine: string }): boolean {
    const code = this.#codes.get(machine);
    if (code === undefined || !this.#members.haveAllAnswered()) return false;
    const version = Math.max(this.#members.choice(machine).version, timer.version ?? 0);
    return code.has('commands', version, timer.name) && code.missingFor(version, timer) === undefined;
  }

  /** Undefined for the instance of a typed machine. Throws as `require` does for a tenant whose database is missing. */
  tenantAt(tenant: StoredInstance): TenantQueue | undefined {
    const { group, store, address } = tenant;
    if (this.#databases.has(address.machine)) {
      const tenants = this.#tenants();
      if (tenants === undefined) throw notReady('this member is starting');
      return tenants.queueOf(tenant);
    }
    if (!isTenantAt(store, address.stored)) return undefined;
    this.require(group, store, address);
    throw invalidConfig('machines', `${shown(address.machine)} has tenants, so it cannot be a typed machine`);
  }

  #noMachine(machine: string): Error {
    const known = [...this.#codes.keys()].join(', ');
    return invalidArgument('machine', `the members run no machine ${shown(machine)}; they run ${known || 'none'}`);
  }

  /** Like `find`. @throws {FlotillaError} NotReady if another member has the machine, and otherwise InvalidArgument */
  require(group: number, store: KvStore, address: InstanceAddress): MachineCode {
    const code = this.find(store, address);
    if (this.#databases.has(address.machine))
      throw invalidArgument('machine', `${shown(address.machine)} is a database`);
    if (code !== undefined) return code;
    const runners = this.#members.runnersOf(address.machine);
    this.#leadership.handOverTo(group, runners);
    if (runners.length > 0)
      throw notReady(`no live member of group ${group} runs the machine ${shown(address.machine)}`);
    throw this.#noMachine(address.machine);
  }
}
