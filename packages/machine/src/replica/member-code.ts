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

/** What is known of another member's process. */
interface Heard {
  readonly hostEpoch: number | undefined;
  readonly code: Code;
}

/**
 * Knows which code the members run, so that a leader logs no call that one of them could not apply. Code changes only
 * with a restart, so each process is asked once. A member that is down counts with the code that it had, unless it has
 * been down since this one started.
 */
export class MemberCode {
  readonly #own: Code;
  readonly #peers: Peers;
  readonly #started: () => void;
  readonly #others = new Map<number, Heard>();
  readonly #asking = new Set<number>();
  readonly #refusals = new Map<number, number>();

  /** The other members, as of the last `refresh`. One that has just joined holds no replica yet. */
  #members: ReadonlySet<number> = new Set();

  /** @param started Called when another member has started */
  constructor(machine: AnyMachine, peers: Peers, started: () => void) {
    this.#own = versionsOf(machine).map(({ commands }) => Object.keys(commands));
    this.#peers = peers;
    this.#started = started;
    peers.handle(MACHINE_CODE, async (code, { node, hello }) => {
      this.#record(node, { hostEpoch: hello.hostEpoch, code });
      return this.#own;
    });
  }

  /** Asks the connected members whose code is not known, and forgets those that have left. */
  refresh(): void {
    this.#members = new Set(this.#peers.all().map(({ id }) => id));
    for (const node of this.#others.keys()) if (!this.#members.has(node)) this.#others.delete(node);
    for (const node of this.#unknown()) void this.#ask(node);
  }

  #unknown(): readonly number[] {
    return this.#peers.connected().filter((node) => !this.#isKnown(node));
  }

  #isKnown(node: number): boolean {
    return this.#others.get(node)?.hostEpoch === this.#peers.hostEpochOf(node);
  }

  async #ask(node: number): Promise<void> {
    if (this.#asking.has(node)) return;
    this.#asking.add(node);
    const hostEpoch = this.#peers.hostEpochOf(node);
    try {
      this.#record(node, { hostEpoch, code: await this.#peers.call(node, MACHINE_CODE, this.#own) });
    } catch (error) {
      if (!isFlotillaError(error, 'MalformedFrame') || this.#isKnown(node)) return;
      const refusals = (this.#refusals.get(node) ?? 0) + 1;
      this.#refusals.set(node, refusals);
      if (refusals >= REFUSALS_MAX) this.#record(node, { hostEpoch, code: [] });
    } finally {
      this.#asking.delete(node);
    }
  }

  #record(node: number, heard: Heard): void {
    this.#others.set(node, heard);
    this.#refusals.delete(node);
    this.#started();
  }

  /** Whether a live member has not answered. It is asked for each call, so it makes no list. */
  #isWaiting(): boolean {
    for (const node of this.#members) {
      if (this.#peers.isReachable(node) && !this.#isKnown(node) && this.#peers.isAlive(node)) return true;
    }
    return false;
  }

  /** The connected members that run a machine. */
  withMachine(): readonly number[] {
    return this.#peers.connected().filter((node) => (this.#others.get(node)?.code.length ?? 0) > 0);
  }

  /**
   * The newest version that all members have. A group's leader is connected with a majority, so it knows at least the
   * code of that.
   *
   * @throws {FlotillaError} InvalidArgument if a member lacks the command in it; NotReady until the members answered
   */
  versionFor(name: string): number {
    if (this.#isWaiting()) {
      throw notReady('a member has not said yet which commands it has');
    }
    let oldest = { node: this.#peers.nodeId, code: this.#own };
    for (const [node, { code }] of this.#others) {
      if (code.length > 0 && code.length < oldest.code.length) oldest = { node, code };
    }
    const version = oldest.code.length;
    checkCommand(oldest.node, oldest.code, version, name);
    checkCommand(this.#peers.nodeId, this.#own, version, name);
    for (const [node, { code }] of this.#others) if (code.length > 0) checkCommand(node, code, version, name);
    return version;
  }
}

function checkCommand(node: number, code: Code, version: number, name: string): void {
  if (code[version - 1]?.includes(name) === true) return;
  const reason = `member ${node} has no command ${shown(name)}; it can be called once all members have it`;
  throw invalidArgument('name', reason, { message: `${reason}. Nothing was changed` });
}
