import { MessageType, NO_NODE, TraceKind } from '@flotilla/raft-core';
import type { Observation } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';

/**
 * The read index of a linearizable read is at least the highest index committed anywhere when the read was requested
 * (thesis, section 6.4). This includes lease reads, as long as clock drift is bounded.
 */
export class ReadSafety implements Invariant {
  readonly name = 'read-safety';
  readonly hears: readonly TraceKind[] = [TraceKind.MessageReceived, TraceKind.ReadConfirmed];
  /** By replica and read: the highest committed index when the read was requested. */
  readonly #committedAtRequest = new WeakMap<ObservedReplica, Map<number, number>>();

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'trace' || subject === undefined) return;
    const { event } = observation;
    if (event.kind === TraceKind.MessageReceived) {
      const { type, from, context } = event.message;
      if (type === MessageType.ReadIndex && from === NO_NODE) {
        this.#requestsOf(subject).set(context, subject.group.committed.lastIndex);
      }
    } else if (event.kind === TraceKind.ReadConfirmed) {
      const asked = this.#requestsOf(subject);
      const committed = asked.get(event.context) ?? 0;
      asked.delete(event.context);
      if (event.index < committed) {
        const text = `${subject.toString()} may serve read ${event.context} at index ${event.index}`;
        violated(this.name, `${text}, and ${committed} was committed when it was asked for`);
      }
    }
  }

  #requestsOf(replica: ObservedReplica): Map<number, number> {
    let asked = this.#committedAtRequest.get(replica);
    if (asked === undefined) this.#committedAtRequest.set(replica, (asked = new Map()));
    return asked;
  }
}
