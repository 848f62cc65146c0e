import { Heap } from '../heap.js';

/** An event at a virtual time. `slot` is its place in the queue's heap, or -1 if it is not queued. */
export interface VirtualEvent {
  timeMs: number;
  readonly source: number;
  sequence: number;
  readonly callback: () => void;
  slot: number;
}

function before(a: VirtualEvent, b: VirtualEvent): boolean {
  if (a.timeMs !== b.timeMs) return a.timeMs < b.timeMs;
  if (a.source !== b.source) return a.source < b.source;
  return a.sequence < b.sequence;
}

/** The pending events, ordered by (time, source, sequence). */
export class EventQueue extends Heap<VirtualEvent> {
  constructor() {
    super(before);
  }

  /** Removes all events of a source and returns them in order. */
  removeSource(source: number): VirtualEvent[] {
    const events = Array.from({ length: this.size }, (_, slot) => this.at(slot) as VirtualEvent);
    const removed = events.filter((event) => event.source === source).sort((a, b) => (before(a, b) ? -1 : 1));
    for (const event of removed) this.remove(event);
    return removed;
  }
}
