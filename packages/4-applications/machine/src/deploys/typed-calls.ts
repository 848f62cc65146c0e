// The rule of `Deploys` for a typed machine. It also has versions: while a new one waits for the last member, even the
// members that have it run the previous one.
import { notReady } from '@flotilla/errors/internal';
import { ANY_VERSION, type Batch, type Call } from '@flotilla/protocol/internal';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import type { CodeChoice } from '../replica/code-choice.js';
import type { AcceptedWork, Admission } from './admission.js';
import type { CallOrigin, Deploys } from './deploys.js';
import { type Obstacle, OlderCode } from './older-code.js';
import { outlinesOf } from './program-release.js';
import { needsNewerRelease } from './refusals.js';
import type { NewerRelease } from './release-view.js';

const NO_ARGUMENTS = new Uint8Array(0);

type Choice = Pick<CodeChoice, 'version' | 'fitMembers'>;

/** Decides which calls of one typed machine this member's code runs. */
export class TypedCalls {
  readonly deploys: Deploys;
  readonly #machine: AnyMachine;
  /** By the version in use, if this member has a later one. */
  readonly #earlierVersions = new Map<number, OlderCode>();

  constructor(deploys: Deploys, machine: AnyMachine) {
    this.deploys = deploys;
    this.#machine = machine;
  }

  /** @throws {FlotillaError} NotReady if another member should run them; InvalidConfig */
  commands(group: number, { version: release, calls }: Pick<Batch, 'version' | 'calls'>, choice: Choice): Admission {
    const origin = { group, release, newer: this.#newerFor(release, group, choice, calls[0] as Call) };
    return this.#admit(calls, origin, this.deploys.isOwnOrNewer(release, group) ? choice.version : Infinity);
  }

  /**
   * For a query, which carries no release. A stale query takes any replica, and must not need a majority.
   *
   * @param ofMember Whether the caller has code, and so chooses the version
   * @throws {FlotillaError} NotReady, InvalidConfig
   */
  query(
    group: number,
    call: Call,
    choice: Choice,
    { isStale, ofMember }: Record<'isStale' | 'ofMember', boolean>,
  ): Admission {
    const { deploys } = this;
    if (isStale && !ofMember && deploys.state.kind === 'accepted') deploys.checkMayRun(group);
    const needed = isStale ? undefined : this.#newerFor(ANY_VERSION, group, choice, call);
    // The member may be a held one. It runs a query itself that this code must not run.
    const newer = needed ?? (isStale || ofMember ? deploys.newestKnown(group) : undefined);
    const origin = { group, release: ANY_VERSION, newer: newer?.isBarred === true && !ofMember ? undefined : newer };
    return this.#admit([call], origin, ofMember ? Infinity : choice.version);
  }

  /**
   * For timers and messages. Any release may have ordered them, so they need the newest.
   *
   * @throws {FlotillaError} NotReady, InvalidConfig
   */
  acceptedWork(
    group: number,
    work: readonly AcceptedWork[],
    choice: Choice,
  ): (Admission & { readonly obstacles: ReadonlyMap<string, string | undefined> }) | undefined {
    if (work[0] === undefined) return undefined;
    const newer = this.#newerFor(ANY_VERSION, group, choice, work[0].call);
    const obstacleTo = ({ call, ordered, isMessage }: AcceptedWork): string | undefined =>
      this.deploys.obstacleToWork(ordered, this.#versionOf(choice.version)?.commands[call.name]) ??
      (isMessage === true ? this.#obstacleInVersion(call, ordered.deploy, choice.version) : undefined);
    const obstacles = new Map(work.map((each) => [each.id, obstacleTo(each)]));
    // Work with an obstacle does not run, so its call must not be recorded as one that this release knows.
    const calls = work.map(({ id, call }) =>
      obstacles.get(id) === undefined ? call : { ...call, args: NO_ARGUMENTS },
    );
    return { ...this.#admit(calls, { group, release: ANY_VERSION, newer }, Infinity), obstacles };
  }

  /** Why a message that this release has sent must wait for the new version; undefined if it need not. */
  #obstacleInVersion(call: Call, deploy: number | undefined, version: number): string | undefined {
    const isOfThisRelease = deploy !== undefined && deploy >= (this.deploys.orderingDeploy ?? Infinity);
    if (!isOfThisRelease || this.#inVersion(call, version) === undefined) return undefined;
    void Promise.allSettled([this.deploys.readKnownCalls()]);
    return `the message needs version ${this.#machine.version} of the machine, which some members lack`;
  }

  /** Hands the group to the newer release, unless that lacks the version in use. */
  #newerFor(release: number, group: number, { fitMembers }: Choice, { name }: Call): NewerRelease | undefined {
    const found = this.deploys.newerFor(release, group);
    if (found === undefined) return undefined;
    const newer = { ...found, members: found.members.filter((member) => fitMembers.includes(member)) };
    this.deploys.leaveTo(newer, group, name);
    return newer;
  }

  /** @param version That in which the calls run, if their caller may expect a later one */
  #admit(calls: readonly Call[], origin: CallOrigin, version: number): Admission {
    // Without arguments, a call stands in for a command that its caller has given up. Its failure must be logged.
    const isRefused = (call: Call): boolean =>
      call.args.length > 0 && (this.#inVersion(call, version) ?? this.#inRelease(call, origin)) !== undefined;
    const count = calls.findIndex(isRefused);
    if (count !== 0) return { count: count < 0 ? calls.length : count };
    return { count, refusal: () => this.#refusalOf(calls[0] as Call, origin, version) };
  }

  /** Anyone may call any name, so only the calls of this machine's functions are recorded. */
  #inRelease(call: Call, origin: CallOrigin): Obstacle | undefined {
    return this.#has(call.name) ? this.deploys.obstacleTo(call, origin) : origin.newer?.olderCode?.obstacleTo(call);
  }

  #versionOf(version: number): AnyMachine | undefined {
    return versionsOf(this.#machine).find((each) => each.version === version);
  }

  #has(name: string): boolean {
    return Object.hasOwn(this.#machine.commands, name) || Object.hasOwn(this.#machine.queries, name);
  }

  async #refusalOf(call: Call, { newer, group }: CallOrigin, version: number): Promise<Error | undefined> {
    const { deploys } = this;
    if (newer !== undefined && this.#inVersion(call, version) === undefined)
      return await deploys.refusalOf(call, newer, group, this.#has(call.name));
    await deploys.readKnownCalls();
    const obstacle = this.#inVersion(call, version);
    if (obstacle === undefined) throw notReady('this member has just learned of such calls');
    return needsNewerRelease(call, obstacle, 'version');
  }

  #inVersion(call: Call, version: number): Obstacle | undefined {
    if (version >= this.#machine.version) return undefined;
    const { deploys } = this;
    deploys.checkAccepted();
    let code = this.#earlierVersions.get(version);
    const [own, earlier] = [deploys.accepted, this.#versionOf(version)];
    if (code === undefined && own !== undefined && earlier !== undefined) {
      const before = { ...own, functions: outlinesOf(earlier), firstDeploy: own.firstDeploy - 1 };
      this.#earlierVersions.set(version, (code = new OlderCode(before, own, deploys.known)));
    }
    return code?.obstacleTo(call);
  }
}
