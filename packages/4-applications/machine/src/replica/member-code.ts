import type { Peers } from '@flotilla/cluster/internal';
import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import type { MachinesByName } from '../named-machines.js';
import { type Code, CodeChoice } from './code-choice.js';
import { ALL_MACHINES, type MachineFacts } from './code-exchange.js';

/** A member that does not know the request after this many tries runs no machine. Before, it may be starting. */
const REFUSALS_MAX = 8;

/** What is known of another member's process. */
interface Heard {
  readonly hostEpoch: number | undefined;
  readonly machines: ReadonlyMap<string, MachineFacts>;
}

/**
 * Knows which code the members run, and the highest version in which any has stored an instance. Code changes only
 * with a restart, so each process is asked once. A member that is down counts with the code that it had, unless it has
 * been down since this one started.
 */
export class MemberCode {
  readonly #own: ReadonlyMap<string, Code>;
  readonly #peers: Peers;
  readonly #others = new Map<number, Heard>();
  readonly #asking = new Set<number>();
  readonly #refusals = new Map<number, number>();

  /** The other members, as of the last `refresh`. One that has just joined holds no replica yet. */
  #members: ReadonlySet<number> = new Set();
  readonly #storedVersions = new Map<string, number>();
  readonly #choices = new Map<string, CodeChoice>();

  /** Rises when another member has started. */
  starts = 0;

  constructor(machines: MachinesByName, peers: Peers) {
    this.#own = new Map([...machines].map(([name, machine]) => [name, codeOf(machine)]));
    this.#peers = peers;
    peers.handle(ALL_MACHINES, async (facts, { node, hello }) => {
      this.#record(node, hello.hostEpoch, facts);
      return this.#ownFacts();
    });
  }

  #ownFacts(): MachineFacts[] {
    return [...this.#own].map(([name, code]) => ({ name, code, storedVersion: this.#storedVersion(name) }));
  }

  #storedVersion(machine: string): number {
    return this.#storedVersions.get(machine) ?? 1;
  }

  /** An instance is stored in this version. */
  noteStored(machine: string, version: number): void {
    if (version <= this.#storedVersion(machine)) return;
    this.#storedVersions.set(machine, version);
    this.#choices.delete(machine);
  }

  /** Asks the connected members whose code is not known, and forgets those that have left. */
  refresh(): void {
    this.#members = new Set(this.#peers.all().map(({ id }) => id));
    for (const node of this.#others.keys()) {
      if (!this.#members.has(node) && this.#others.delete(node)) this.#choices.clear();
    }
    for (const node of this.#peers.connected())
      if (!this.#isKnown(node) || this.#owesVersion(node)) void this.#ask(node);
  }

  /** Whether a member has not confirmed the stored version of a machine that both run. */
  #owesVersion(node: number): boolean {
    const machines = [...(this.#others.get(node)?.machines.values() ?? [])];
    return machines.some(({ name, storedVersion }) => this.#own.has(name) && storedVersion < this.#storedVersion(name));
  }

  #isKnown(node: number): boolean {
    return this.#others.get(node)?.hostEpoch === this.#peers.hostEpochOf(node);
  }

  async #ask(node: number): Promise<void> {
    if (this.#asking.has(node)) return;
    this.#asking.add(node);
    const hostEpoch = this.#peers.hostEpochOf(node);
    try {
      this.#record(node, hostEpoch, await this.#peers.call(node, ALL_MACHINES, this.#ownFacts()));
    } catch (error) {
      if (!isFlotillaError(error, 'MalformedFrame') || this.#isKnown(node)) return;
      const refusals = (this.#refusals.get(node) ?? 0) + 1;
      this.#refusals.set(node, refusals);
      if (refusals >= REFUSALS_MAX) this.#record(node, hostEpoch, []);
    } finally {
      this.#asking.delete(node);
    }
  }

  #record(node: number, hostEpoch: number | undefined, facts: readonly MachineFacts[]): void {
    this.#others.set(node, { hostEpoch, machines: new Map(facts.map((each) => [each.name, each])) });
    for (const { name, storedVersion } of facts) this.noteStored(name, storedVersion);
    this.#refusals.delete(node);
    this.#choices.clear();
    this.starts++;
  }

  /** @throws {FlotillaError} NotReady until the live members have answered */
  #checkAnswered(): void {
    if (!this.haveAllAnswered()) throw notReady('a member has not said yet which commands it has');
  }

  haveAllAnswered(): boolean {
    for (const node of this.#members) if (!this.#isKnown(node) && this.isAlive(node)) return false;
    return true;
  }

  /** The members that run a machine, this one included. Throws as `choice` does. */
  runnersOf(machine: string): readonly number[] {
    this.#checkAnswered();
    return [...this.#codesOf(machine).keys()];
  }

  /** Like `runnersOf`, but undefined where that throws. */
  knownRunnersOf(machine: string): readonly number[] | undefined {
    return this.haveAllAnswered() ? this.runnersOf(machine) : undefined;
  }

  /** False only if all members have told their code, and none has the machine. */
  mayBeRun(machine: string): boolean {
    return this.#codesOf(machine).size > 0 || [...this.#members].some((node) => !this.#others.has(node));
  }

  /** The machines whose versions or commands differ between these members, as far as they have told this one. */
  differences(nodes: readonly number[]): MachinesReport['differences'] {
    const known = nodes.filter((node) => node === this.#peers.nodeId || (this.#isKnown(node) && this.isAlive(node)));
    const others = [...this.#others.values()].flatMap(({ machines }) => [...machines.keys()]);
    return [...new Set([...this.#own.keys(), ...others])].flatMap((machine) => {
      const codes = this.#codesOf(machine);
      const alike = Map.groupBy(known, (node) => JSON.stringify(codes.get(node)?.map((names) => names.toSorted())));
      const variants = [...alike.values()].map((each) => ({
        nodes: each,
        version: codes.get(each[0] as number)?.length ?? 0,
      }));
      return variants.length > 1 ? [{ machine, variants }] : [];
    });
  }

  isAlive(node: number): boolean {
    return this.#peers.isReachable(node) && this.#peers.isAlive(node);
  }

  /** See `CodeChoice.version`. It does not wait for the members. */
  knownVersion(machine: string): number {
    return this.knownChoice(machine).version;
  }

  /** See `CodeChoice.isFit`. It does not wait for the members. */
  isFit(machine: string): boolean {
    return this.knownChoice(machine).isFit;
  }

  /**
   * Which code counts for a machine of this member. A leader is connected with a majority, so it knows the code of
   * that.
   *
   * @throws {FlotillaError} NotReady until the live members have answered
   */
  choice(machine: string): CodeChoice {
    this.#checkAnswered();
    return this.knownChoice(machine);
  }

  /** Like `choice`, without waiting for the members. */
  knownChoice(machine: string): CodeChoice {
    let choice = this.#choices.get(machine);
    if (choice === undefined) {
      choice = new CodeChoice(this.#peers.nodeId, this.#codesOf(machine), this.#storedVersion(machine));
      this.#choices.set(machine, choice);
    }
    return choice;
  }

  #codesOf(machine: string): ReadonlyMap<number, Code> {
    const others = [...this.#others].map(([node, { machines }]) => [node, machines.get(machine)?.code ?? []] as const);
    const own = [this.#peers.nodeId, this.#own.get(machine) ?? []] as const;
    return new Map([own, ...others].filter(([, code]) => code.length > 0));
  }
}

/** A version that was removed has no commands. */
function codeOf(machine: AnyMachine): Code {
  const kept = versionsOf(machine).map(({ commands }) => Object.keys(commands));
  return [...Array.from({ length: machine.version - kept.length }, () => []), ...kept];
}
