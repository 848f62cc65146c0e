import {
  decodeTimer,
  decodeValue,
  OUTBOX_PREFIX,
  RECEIPT_PREFIX,
  TIMER_PREFIX,
  timeOfTimer,
} from '@flotilla/machine-format/internal';
import type { ChangeEntry } from '@flotilla/machine/internal';
import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall, type Key } from '../machines/call-outcome.js';
import type { MachineModel } from '../machines/machine-model.js';
import type { Run, WatchedMachine } from '../machines/watched-machine.js';
import { reportOf, type Sent } from '../machines/watched-outbox.js';
import { receiptsIn } from './timer-oracle.js';

/** Checks that each message runs once, and that each result is reported once. Its methods throw InvariantViolation. */
export class OutboxOracle {
  /** The effects and messages that have not been recorded, and the receipts that have not been dropped. */
  keys = 0;
  readonly #model: MachineModel;
  readonly #watched: WatchedMachine;
  readonly #delivered = new Set<number>();
  readonly #reported = new Set<number>();

  constructor(model: MachineModel, watched: WatchedMachine) {
    this.#model = model;
    this.#watched = watched;
  }

  /** Call it for each entry that has applied. */
  count({ puts, deletes, staged }: ChangeEntry): void {
    const isCounted = (suffix: string): boolean =>
      suffix.startsWith(OUTBOX_PREFIX) || suffix.startsWith(RECEIPT_PREFIX);
    const added = puts.filter(({ suffix }) => isCounted(suffix) && !staged.includes(suffix));
    this.keys += added.length - deletes.filter(isCounted).length;
  }

  /** Lets an entry of a leader count, if it delivers messages or records what has ended. Returns whether it does. */
  apply(key: Key, entry: ChangeEntry): boolean {
    const deletes = (prefix: string): boolean => entry.deletes.some((suffix) => suffix.startsWith(prefix));
    if (entry.puts.some(({ suffix }) => suffix.startsWith(RECEIPT_PREFIX))) this.#deliver(key, entry);
    // A timer that cancels an effect deletes both.
    else if (deletes(OUTBOX_PREFIX) && !deletes(TIMER_PREFIX)) this.#report(key, entry);
    else return false;
    return true;
  }

  #deliver(key: Key, entry: ChangeEntry): void {
    const { runs, deliveries, initial } = this.#watched;
    const isRemoval = entry.removesInstance || entry.deletes.includes('');
    // Nobody sees the states before the removal. An entry that creates the instance also clears its keys.
    if (isRemoval && !entry.puts.some(({ suffix }) => suffix === ''))
      return this.#model.start(key, initial, 'initial()');
    for (const [number, run] of receiptsIn(entry)) {
      const call = deliveries.get(number) as DrawnCall;
      if (this.#delivered.has(number)) violated('exactly-once', `${callText(call)} was applied twice`);
      this.#delivered.add(number);
      this.#model.apply(call, runs.get(run) as Run);
    }
  }

  #report(key: Key, { puts }: ChangeEntry): void {
    for (const { suffix, value } of puts.filter((put) => put.suffix.startsWith(TIMER_PREFIX))) {
      const { name, args } = decodeTimer(value);
      const [ending, sent] = decodeValue(args) as [unknown, Sent];
      const [id, call] = [suffix.slice(TIMER_PREFIX.length), reportOf(sent, name, ending)];
      if (this.#reported.has(sent.number)) violated('exactly-once', `${callText(call)} was set twice`);
      this.#reported.add(sent.number);
      this.#model.timersOf(key).add({ id, atMs: timeOfTimer(id), call });
    }
  }
}
