import { sum } from '@flotilla/bytes/internal';
import type { Peers } from '@flotilla/cluster/internal';
import { invariant } from '@flotilla/errors';
import { onAbort, type Runtime } from '@flotilla/runtime';
import { EFFECT_SLOTS, type SlotUse } from './effect-requests.js';

/** A member that waits asks again after this time, in case another has died with its slots (ms). */
const POLL_MS = 500;

interface Waiter {
  readonly limit: number;
  readonly admit: () => void;
}

/** The effects of one name on this member. */
interface Line {
  readonly name: string;
  readonly waiters: Set<Waiter>;
  running: number;
  /** That of the first waiter; 0 without one. */
  ticket: number;
  /** What each other member said when it last asked. */
  readonly heard: Map<number, SlotUse>;
  wake: () => void;
}

/**
 * Keeps the `concurrency` of effects in the whole cluster, with the tickets of Ricart and Agrawala's mutual exclusion.
 * A member starts an effect if those that run, and the members with earlier tickets, leave a slot. Among effects that
 * run together, the one with the last ticket has counted all others. Nothing is stored, so a member that dies leaks no
 * slot. One that cannot be reached counts as dead.
 */
export class EffectSlots {
  readonly #peers: Peers;
  readonly #runtime: Runtime;
  readonly #lines = new Map<string, Line>();
  /** The highest ticket that this member has seen. */
  #lastTicket = 0;

  constructor(peers: Peers, runtime: Runtime) {
    this.#peers = peers;
    this.#runtime = runtime;
    peers.handle(EFFECT_SLOTS, async (use, { node }) => this.#answer(node, use));
  }

  /** Resolves to the function that frees the slot. Rejects with the signal's reason. */
  take(name: string, limit: number, signal: AbortSignal): Promise<() => void> {
    const line = this.#lines.get(name) ?? {
      name,
      waiters: new Set(),
      running: 0,
      ticket: 0,
      heard: new Map(),
      wake: () => undefined,
    };
    this.#lines.set(name, line);
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason);
      const unwatch = onAbort(signal, () => {
        line.waiters.delete(waiter);
        line.wake();
        reject(signal.reason);
      });
      const admit = (): void => {
        unwatch();
        line.waiters.delete(waiter);
        line.running++;
        resolve(() => this.#free(line));
      };
      const waiter: Waiter = { limit, admit };
      line.waiters.add(waiter);
      if (line.ticket === 0) void this.#serve(line);
    });
  }

  #free(line: Line): void {
    invariant(line.running-- > 0, () => `a slot of ${line.name} was freed twice`);
    // Either way the others are asked, which wakes those that wait.
    if (line.ticket === 0) void this.#exchange(line);
    else line.wake();
  }

  async #serve(line: Line): Promise<void> {
    line.ticket = ++this.#lastTicket;
    while (line.waiters.size > 0) {
      const woken = new Promise<void>((resolve) => (line.wake = resolve));
      const takenByOthers = await this.#exchange(line);
      const [first] = line.waiters;
      if (first === undefined) break;
      if (line.running + takenByOthers < first.limit) {
        first.admit();
        line.ticket = ++this.#lastTicket;
      } else {
        const timer = this.#runtime.setTimer(POLL_MS, line.wake);
        await woken;
        timer.cancel();
      }
    }
    line.ticket = 0;
  }

  /** Resolves to the slots that the other members use, or may take before this one. */
  async #exchange({ name, running, ticket }: Line): Promise<number> {
    const peers = this.#peers;
    const takenBy = async (member: number): Promise<number> => {
      const other = await peers.call(member, EFFECT_SLOTS, { name, running, ticket });
      this.#lastTicket = Math.max(this.#lastTicket, other.ticket);
      const isAhead = other.ticket !== 0 && (other.ticket - ticket || member - peers.nodeId) < 0;
      return other.running + (isAhead ? 1 : 0);
    };
    // A page that is a member runs no effects.
    const members = peers.all().filter(({ id, voter }) => voter && peers.isReachable(id));
    const counts = await Promise.all(members.map(({ id }) => takenBy(id).catch(() => 0)));
    return sum(counts);
  }

  #answer(member: number, use: SlotUse): SlotUse {
    this.#lastTicket = Math.max(this.#lastTicket, use.ticket);
    const line = this.#lines.get(use.name);
    const before = line?.heard.get(member);
    line?.heard.set(member, use);
    // Only news wakes this member, or two that wait would ask each other without a pause.
    if (before?.running !== use.running || before.ticket !== use.ticket) line?.wake();
    return { name: use.name, running: line?.running ?? 0, ticket: line?.ticket ?? 0 };
  }
}
