import { list, utf8 } from '@flotilla/bytes/internal';
import { type Peers, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import { type AnyMachine, versionsOf } from '../define-machine.js';

/** The names of the commands in each version of a member's machine. Empty if it runs none. */
type Code = readonly (readonly string[])[];

const CODE = list(list(utf8()));

/** The sender's code, answered by the receiver's. */
const MACHINE_CODE: RequestKind<Code, Code> = {
  id: RequestId.MachineCode,
  name: 'exchange the commands of machines',
  question: CODE,
  answer: CODE,
};

/** A member that does not know the request after this many tries runs no machine. Before, it may be starting. */
const REFUSALS_MAX = 8;

/**
 * Knows which code the members run, so that a leader logs no call that one of them could not apply. Code changes only
 * with a restart, so each member tells the others once. One that has been down since this one started is not known.
 */
export class MemberCode {
  readonly #own: Code;
  readonly #peers: Peers;
  readonly #others = new Map<number, Code>();
  readonly #asking = new Set<number>();
  readonly #refusals = new Map<number, number>();

  /** @param started Called when another member has started */
  constructor(machine: AnyMachine, peers: Peers, started: () => void) {
    this.#own = versionsOf(machine).map(({ commands }) => Object.keys(commands));
    this.#peers = peers;
    peers.handle(MACHINE_CODE, async (code, { node }) => {
      this.#others.set(node, code);
      started();
      return this.#own;
    });
  }

  /** Asks the connected members whose code is not known, and forgets those that have left. */
  refresh(): void {
    const members = new Set(this.#peers.all().map(({ id }) => id));
    for (const node of this.#others.keys()) if (!members.has(node)) this.#others.delete(node);
    for (const node of this.#peers.connected()) if (!this.#others.has(node)) void this.#ask(node);
  }

  async #ask(node: number): Promise<void> {
    if (this.#asking.has(node)) return;
    this.#asking.add(node);
    try {
      this.#others.set(node, await this.#peers.call(node, MACHINE_CODE, this.#own));
    } catch (error) {
      if (!isFlotillaError(error, 'MalformedFrame')) return;
      const refusals = (this.#refusals.get(node) ?? 0) + 1;
      this.#refusals.set(node, refusals);
      if (refusals >= REFUSALS_MAX && !this.#others.has(node)) this.#others.set(node, []);
    } finally {
      this.#asking.delete(node);
    }
  }

  /** The connected members that run a machine. */
  withMachine(): readonly number[] {
    return this.#peers.connected().filter((node) => (this.#others.get(node)?.length ?? 0) > 0);
  }

  /**
   * The newest version that all members have.
   *
   * @throws {FlotillaError} InvalidArgument if a member lacks the command in it; NotReady until the members answered
   */
  versionFor(name: string): number {
    this.#checkHeard();
    let version = this.#own.length;
    for (const { length } of this.#others.values()) if (length > 0) version = Math.min(version, length);
    for (const [node, code] of [[this.#peers.nodeId, this.#own] as const, ...this.#others]) {
      if (code.length === 0 || code[version - 1]?.includes(name) === true) continue;
      const behind = [...this.#others].find(([, { length }]) => length === version && length < code.length)?.[0];
      const reason = `member ${behind ?? node} has no command ${shown(name)}; it can be called once all members have it`;
      throw invalidArgument('name', reason, { message: `${reason}. Nothing was changed` });
    }
    return version;
  }

  /** A group's leader is connected with a majority, so it knows a majority's code before it logs a call. */
  #checkHeard(): void {
    const isMissing = (node: number): boolean => !this.#others.has(node) && this.#peers.isAlive(node);
    if (this.#others.size >= this.#peers.all().length || !this.#peers.connected().some(isMissing)) return;
    throw notReady('a member has not said yet which commands it has');
  }
}
