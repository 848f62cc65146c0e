import { type ClusterState, EMPTY_STATE, stateAfter } from './cluster-state.js';
import type { CallOutcome, ClientCall, Focus, Role, RunEvent, SentMessage } from './run-event.js';
import type { TimedAction } from './run-plan.js';

/** A message that is in flight, delivered or dropped. */
export interface Flight {
  readonly message: SentMessage;
  readonly sentMs: number;
  /** When it arrived, or was lost; undefined: neither is known yet. */
  endMs: number | undefined;
  isLost: boolean;
}

/** A call of the visitor's client. */
export interface RecordedCall {
  readonly call: ClientCall;
  readonly calledMs: number;
  returnedMs: number | undefined;
  outcome: CallOutcome | undefined;
}

/** A step of a scenario. */
export interface Step {
  readonly atMs: number;
  readonly says: string;
  readonly more: string;
  readonly focus: Focus;
}

/** A time during which a replica stays what it is. */
export interface RoleSpan {
  readonly fromMs: number;
  readonly toMs: number;
  /** `none`: the node has no replica of the group. */
  readonly role: Role | 'down' | 'paused' | 'none';
  readonly term: number;
}

interface StateChange {
  readonly atMs: number;
  readonly state: ClusterState;
}

/** So much is forgotten at once (ms). */
const FORGOTTEN_AT_ONCE_MS = 10_000;
/** The longest time that a message is in flight, slow links included (virtual ms). */
const FLIGHT_MAX_MS = 500;

/**
 * A recorded run: what happened until `horizonMs`, and how things stood at any time before it. Grows at its end only.
 */
export class RunRecord {
  readonly flights: Flight[] = [];
  readonly calls: RecordedCall[] = [];
  readonly steps: Step[] = [];
  readonly actions: TimedAction[] = [];
  /** Times at which a replica reset its election timer, by `node/group`. */
  readonly #timerResets = new Map<string, number[]>();
  /** Times at which a replica stood for election, by `node/group`. */
  readonly #campaigns = new Map<string, number[]>();
  readonly #states: StateChange[] = [{ atMs: 0, state: EMPTY_STATE }];
  readonly #flightsById = new Map<number, Flight>();
  /** Times at which messages, heartbeats apart, left or arrived, by group: in order, as events are. */
  readonly #moments = new Map<number, number[]>();
  readonly #flightMs: number | undefined;
  #horizonMs = 0;

  /** @param options.flightMs Shows each message for this long. Those of a live cluster would be too fast to see. */
  constructor(options: { readonly flightMs?: number } = {}) {
    this.#flightMs = options.flightMs;
  }

  /** Until when it is known what happens. */
  get horizonMs(): number {
    return this.#horizonMs;
  }

  /** Takes in what happened until `horizonMs`. */
  append(events: readonly RunEvent[], horizonMs: number): void {
    for (const event of events) this.#take(event);
    this.#horizonMs = horizonMs;
  }

  /** Drops what happened before a time, now and then. The state at that time stays known. */
  forget(beforeMs: number): void {
    const oldest = this.flights[0]?.sentMs ?? Infinity;
    if (oldest > beforeMs - FORGOTTEN_AT_ONCE_MS) return;
    const gone = this.flights.splice(0, countBefore(this.flights, beforeMs, sentMs));
    for (const { message } of gone) this.#flightsById.delete(message.id);
    this.#states.splice(0, Math.max(0, countUntil(this.#states, beforeMs, ({ atMs }) => atMs) - 1));
    for (const map of [this.#timerResets, this.#campaigns]) {
      for (const list of map.values())
        list.splice(
          0,
          countBefore(list, beforeMs, (time) => time),
        );
    }
  }

  #take(event: RunEvent): void {
    const { atMs } = event;
    switch (event.kind) {
      case 'sent': {
        const endMs = this.#flightMs === undefined ? undefined : atMs + this.#flightMs;
        const flight: Flight = { message: event.message, sentMs: atMs, endMs, isLost: false };
        this.flights.push(flight);
        this.#flightsById.set(event.message.id, flight);
        this.#moment(flight, atMs);
        return;
      }
      case 'received':
      case 'lost':
        return this.#ended(event.message, atMs, event.kind === 'lost');
      case 'called':
        this.calls.push({ call: event.call, calledMs: atMs, returnedMs: undefined, outcome: undefined });
        return;
      case 'returned': {
        const called = this.calls.find(({ call }) => call.id === event.call);
        if (called !== undefined) Object.assign(called, { returnedMs: atMs, outcome: event.outcome });
        return;
      }
      case 'step':
        this.steps.push({ atMs, says: event.says, more: event.more, focus: event.focus });
        return;
      case 'done':
        this.actions.push(event.action);
        return;
      case 'replica': {
        const { role } = event.facts;
        const key = replicaKey(event.node, event.group);
        if (role === 'candidate' || role === 'pre-candidate') times(this.#campaigns, key).push(atMs);
        if (role !== undefined) times(this.#timerResets, key).push(atMs);
        break;
      }
      default:
    }
    const last = this.#states[this.#states.length - 1] as StateChange;
    const state = stateAfter(last.state, event);
    if (state === last.state) return;
    if (last.atMs === atMs) this.#states[this.#states.length - 1] = { atMs, state };
    else this.#states.push({ atMs, state });
  }

  #moment({ message }: Flight, atMs: number): void {
    if (!isHeartbeat(message)) times(this.#moments, message.group).push(atMs);
  }

  #ended(id: number, atMs: number, isLost: boolean): void {
    const flight = this.#flightsById.get(id);
    if (flight === undefined) return;
    this.#flightsById.delete(id);
    if (this.#flightMs === undefined) flight.endMs = atMs;
    flight.isLost = isLost;
    this.#moment(flight, atMs);
    const { kind, to, group } = flight.message;
    const isFromLeader = kind === 'append' || kind === 'heartbeat' || kind === 'snapshot';
    if (!isLost && isFromLeader) times(this.#timerResets, replicaKey(to, group)).push(atMs);
  }

  /** The cluster as it was at a time. The same object for all times between two changes. */
  stateAt(ms: number): ClusterState {
    return (this.#states[countUntil(this.#states, ms, ({ atMs }) => atMs) - 1] ?? (this.#states[0] as StateChange))
      .state;
  }

  /** The messages of a group that are in flight at a time. */
  flightsAt(ms: number, group: number): readonly Flight[] {
    const found: Flight[] = [];
    for (let at = countUntil(this.flights, ms, sentMs) - 1; at >= 0; at--) {
      const flight = this.flights[at] as Flight;
      if (flight.sentMs < ms - FLIGHT_MAX_MS) break;
      if (flight.message.group === group && shownUntil(flight) > ms) found.push(flight);
    }
    return found.reverse();
  }

  /** Messages of a group that were sent in [fromMs, toMs). */
  flightsBetween(fromMs: number, toMs: number, group: number): readonly Flight[] {
    const from = countBefore(this.flights, fromMs, sentMs);
    const to = countBefore(this.flights, toMs, sentMs);
    return this.flights.slice(from, to).filter(({ message }) => message.group === group);
  }

  /**
   * The elapsed fraction of a follower's election timeout; it campaigns at 1. If the run shows no campaign, the longest
   * timeout is assumed.
   */
  patienceAt(node: string, group: number, ms: number, waitMaxMs: number): number {
    const heard = this.#timerResets.get(replicaKey(node, group)) ?? [];
    const count = countUntil(heard, ms, (time) => time);
    const since = heard[count - 1];
    if (since === undefined) return 0;
    const stood = this.#campaigns.get(replicaKey(node, group)) ?? [];
    const next = stood[countUntil(stood, ms, (time) => time)];
    const isInterrupted = next === undefined || (heard[count] ?? Infinity) < next;
    return Math.min(1, (ms - since) / (isInterrupted ? waitMaxMs : next - since));
  }

  /** The last index of a group's log when the run began: entries up to there tell how the cluster was founded. */
  foundingIndex(group: number): number {
    const logs = [...this.stateAt(0).nodes.values()].map(({ replicas }) => replicas.get(group)?.log ?? []);
    // The child of a split does not exist at time 0. It begins with a snapshot at index 1.
    return Math.max(1, ...logs.map((log) => log.at(-1)?.index ?? 0));
  }

  /** The role of a replica during an interval. */
  spansBetween(node: string, group: number, fromMs: number, toMs: number): readonly RoleSpan[] {
    const spans: RoleSpan[] = [];
    const first = Math.max(0, countUntil(this.#states, fromMs, ({ atMs }) => atMs) - 1);
    for (let at = first; at < this.#states.length; at++) {
      const { atMs, state } = this.#states[at] as StateChange;
      if (atMs > toMs) break;
      const now = state.nodes.get(node);
      const replica = now?.replicas.get(group);
      const running = now === undefined ? 'none' : now.process === 'up' ? (replica?.role ?? 'none') : now.process;
      const term = replica?.term ?? 0;
      const last = spans.at(-1);
      if (last?.role === running && last.term === term) continue;
      const begins = Math.max(fromMs, atMs);
      if (last !== undefined) spans[spans.length - 1] = { ...last, toMs: begins };
      spans.push({ fromMs: begins, toMs, role: running, term });
    }
    return spans;
  }

  /** The step that is shown at a time; -1 before the first. */
  stepAt(ms: number): number {
    return countUntil(this.steps, ms, ({ atMs }) => atMs) - 1;
  }

  /**
   * The next time after `ms` at which a message of a group, heartbeats apart, leaves or arrives; undefined: none is
   * known.
   */
  nextMoment(ms: number, group: number): number | undefined {
    const moments = this.#moments.get(group) ?? [];
    return moments[countUntil(moments, ms + EPSILON_MS, (time) => time)];
  }

  /** The last such time before `ms`. */
  previousMoment(ms: number, group: number): number | undefined {
    const moments = this.#moments.get(group) ?? [];
    return moments[countBefore(moments, ms - EPSILON_MS, (time) => time) - 1];
  }

  /** Whether there are client calls, or messages other than heartbeats, around a time. */
  isBusyAt(ms: number, group: number): boolean {
    if (this.calls.some(({ calledMs, returnedMs }) => calledMs <= ms && ms <= (returnedMs ?? Infinity))) return true;
    return this.flightsAt(ms, group).some(({ message }) => !isHeartbeat(message));
  }
}

/** Times closer than this are one moment (ms). */
const EPSILON_MS = 0.01;
/** Half of the time for which a lost message is drawn (ms). */
export const LOSS_SHOWN_MS = 14;

/** Whether a message only says that a leader lives, or answers that. */
export function isHeartbeat({ kind }: SentMessage): boolean {
  return kind === 'heartbeat' || kind === 'heartbeat-reply';
}

/** Until when a message is drawn. */
function shownUntil({ sentMs: sent, endMs, isLost }: Flight): number {
  if (endMs === undefined) return Infinity;
  return isLost ? sent + 2 * LOSS_SHOWN_MS : endMs;
}

function sentMs(flight: Flight): number {
  return flight.sentMs;
}

function replicaKey(node: string, group: number): string {
  return `${node}/${group}`;
}

function times<K>(map: Map<K, number[]>, key: K): number[] {
  let list = map.get(key);
  if (list === undefined) map.set(key, (list = []));
  return list;
}

/** How many items of a sorted list are at or before a time. */
function countUntil<T>(list: readonly T[], ms: number, timeOf: (item: T) => number): number {
  return count(list, (item) => timeOf(item) <= ms);
}

/** How many are before it. */
function countBefore<T>(list: readonly T[], ms: number, timeOf: (item: T) => number): number {
  return count(list, (item) => timeOf(item) < ms);
}

function count<T>(list: readonly T[], isCounted: (item: T) => boolean): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isCounted(list[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
