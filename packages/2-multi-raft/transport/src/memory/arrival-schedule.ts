import { Heap, type Runtime, type Timer } from '@flotilla/runtime/internal';
import type { Arrival } from './link.js';

/** The order of arrival: by time, then source, then sequence. */
function arrivesBefore(a: Arrival, b: Arrival): boolean {
  if (a.at !== b.at) return a.at < b.at;
  if (a.link.from !== b.link.from) return a.link.from < b.link.from;
  return a.sequence < b.sequence;
}

/** The items in transit, and the timer or turn for the next arrival. */
export class ArrivalSchedule {
  readonly #runtime: Runtime;
  readonly #arrived: (arrival: Arrival) => void;
  readonly #queue = new Heap(arrivesBefore);
  #turnAsked = false;
  #timer: Timer | undefined;
  #timerAt = Infinity;

  /** @param arrived Called for each arrival when it is due, in the order of (time, source, sequence) */
  constructor(runtime: Runtime, arrived: (arrival: Arrival) => void) {
    this.#runtime = runtime;
    this.#arrived = arrived;
  }

  /** Adds an item. Call `schedule` afterwards. */
  push(arrival: Arrival): void {
    this.#queue.push(arrival);
  }

  /** Schedules the next arrival. */
  schedule(): void {
    const next = this.#queue.peek();
    if (next === undefined || this.#turnAsked) return;
    const now = this.#runtime.now();
    if (next.at <= now) {
      this.#turnAsked = true;
      this.#runtime.nextTurn(() => {
        this.#turnAsked = false;
        this.#arrive();
      });
    } else if (next.at < this.#timerAt) {
      this.#timer?.cancel();
      this.#timerAt = next.at;
      this.#timer = this.#runtime.setTimer(next.at - now, () => {
        this.#timerAt = Infinity;
        this.#arrive();
      });
    }
  }

  /** Delivers what is due. Anything sent in response arrives in a later turn at the earliest. */
  #arrive(): void {
    const now = this.#runtime.now();
    const due: Arrival[] = [];
    for (let next = this.#queue.peek(); next !== undefined && next.at <= now; next = this.#queue.peek()) {
      this.#queue.pop();
      due.push(next);
    }
    for (const arrival of due) this.#arrived(arrival);
    this.schedule();
  }
}
