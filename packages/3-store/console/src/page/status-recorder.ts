import { EMPTY_STATE, stateAfter } from '../run/cluster-state.js';
import type { Role, RunEvent } from '../run/run-event.js';
import { RunRecord } from '../run/run-record.js';
import { type ConsoleStatus, groupsOf, peersOf } from './console-data.js';

/** Older events are dropped (ms). */
const MEMORY_MS = 600_000;

/** Turns what a server says of its cluster, again and again, into a record that the views can show. */
export class StatusRecorder {
  readonly record: RunRecord = new RunRecord();
  #state = EMPTY_STATE;

  /** Takes in a status. Only what changed becomes an event. */
  take(status: ConsoleStatus, atMs: number): void {
    const names = namesOf(status);
    const nameOf = (id: number): string => names.get(id) ?? `node ${id}`;
    const known = [{ id: status.id, connected: true }, ...peersOf(status)];
    for (const { id, connected } of known.sort((a, b) => a.id - b.id)) {
      const node = nameOf(id);
      const state = connected ? 'up' : 'down';
      if (this.#state.nodes.get(node)?.process !== state)
        this.#emit({ atMs, kind: 'process', node, nodeId: id, state });
    }
    for (const node of this.#state.nodes.keys()) {
      if (!known.some(({ id }) => nameOf(id) === node)) this.#emit({ atMs, kind: 'left', node });
    }
    this.#takeGroups(status, nameOf, atMs);
    this.record.append([], atMs);
    this.record.forget(atMs - MEMORY_MS);
  }

  #takeGroups(status: ConsoleStatus, nameOf: (id: number) => string, atMs: number): void {
    for (const { group, role = 'follower', term = 0, leader, voters, learners, commitIndex = 0 } of groupsOf(status)) {
      if (group === 0) continue;
      const holders = new Set([...voters, ...learners].map(nameOf));
      for (const { name: node, replicas } of this.#state.nodes.values()) {
        if (replicas.has(group) && !holders.has(node)) this.#emit({ atMs, kind: 'closed', node, group });
      }
      const before = this.#state.members.get(group);
      const members = { voters: voters.map(nameOf), learners: learners.map(nameOf) };
      if (JSON.stringify(before) !== JSON.stringify(members)) this.#emit({ atMs, kind: 'members', group, ...members });
      for (const id of [...voters, ...learners]) {
        const now: Role = id === leader ? 'leader' : id === status.id && role !== 'learner' ? role : 'follower';
        const replica = this.#state.nodes.get(nameOf(id))?.replicas.get(group);
        if (replica?.role === now && replica.term === term) continue;
        const facts = { role: now, term, vote: '', commit: commitIndex };
        this.#emit({ atMs, kind: 'replica', node: nameOf(id), group, facts });
      }
    }
  }

  #emit(event: RunEvent): void {
    this.#state = stateAfter(this.#state, event);
    this.record.append([event], event.atMs);
  }
}

/** The names of a server and its peers, by id. The id replaces a missing or duplicate name. */
export function namesOf({ id, name, peers }: ConsoleStatus): ReadonlyMap<number, string> {
  const all = [{ id, name }, ...peers];
  return new Map(
    all.map((each) => {
      const isClear = each.name !== '' && all.filter((other) => other.name === each.name).length === 1;
      return [each.id, isClear ? each.name : `node ${each.id}`];
    }),
  );
}
