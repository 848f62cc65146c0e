import type { LoggedEntry, ProcessState, ReplicaFacts, RunEvent, RunEventOf } from './run-event.js';
import type { LinkState } from './run-plan.js';

/** A replica with its log. */
export interface ReplicaState extends ReplicaFacts {
  /** In order, without gaps. */
  readonly log: readonly LoggedEntry[];
}

/** A computer and what runs on it. */
export interface NodeState {
  readonly name: string;
  readonly process: ProcessState;
  /** The state of its replicas, by group. It is kept while the process is down, as it is on the disk. */
  readonly replicas: ReadonlyMap<number, ReplicaState>;
}

/**
 * The members of a group, by name. A member whose disk was lost is called `old n3` once the computer has joined again.
 */
export interface GroupMembers {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/** A whole cluster at one moment. Never changed: each event makes another, which shares what stayed. */
export interface ClusterState {
  readonly nodes: ReadonlyMap<string, NodeState>;
  /** By `linkKey`; a link that is not here is whole. */
  readonly links: ReadonlyMap<string, LinkState>;
  readonly members: ReadonlyMap<number, GroupMembers>;
  /** The group of each vShard. */
  readonly routing: readonly number[];
}

/** Before anything happened. */
export const EMPTY_STATE: ClusterState = { nodes: new Map(), links: new Map(), members: new Map(), routing: [] };

const NEW_REPLICA: ReplicaState = { role: 'follower', term: 0, vote: '', commit: 0, log: [] };

/** Names a link, whichever end is said first. */
export function linkKey(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

/** The state after an event; the same object if the event does not concern it. */
export function stateAfter(state: ClusterState, event: RunEvent): ClusterState {
  switch (event.kind) {
    case 'process':
      return withNode(state, event.node, (node) => ({ ...node, process: event.state }));
    case 'replica':
      return withReplica(state, event, (replica) => ({ ...replica, ...event.facts }));
    case 'log':
      return withReplica(state, event, (replica) => ({ ...replica, log: logAfter(replica.log, event) }));
    case 'left':
      return { ...state, nodes: without(state.nodes, event.node) };
    case 'closed':
      return withNode(state, event.node, (node) => ({ ...node, replicas: without(node.replicas, event.group) }));
    case 'members': {
      const { voters, learners } = event;
      return { ...state, members: new Map(state.members).set(event.group, { voters, learners }) };
    }
    case 'routing':
      return { ...state, routing: event.groups };
    case 'link':
      return { ...state, links: new Map(state.links).set(linkKey(event.a, event.b), event.state) };
    default:
      return state;
  }
}

function logAfter(log: readonly LoggedEntry[], { first, from, entries }: RunEventOf<'log'>): readonly LoggedEntry[] {
  return [...log.filter(({ index }) => index >= first && index < from), ...entries];
}

function withNode(state: ClusterState, name: string, change: (node: NodeState) => NodeState): ClusterState {
  const node = state.nodes.get(name) ?? { name, process: 'down', replicas: new Map() };
  return { ...state, nodes: new Map(state.nodes).set(name, change(node)) };
}

function withReplica(
  state: ClusterState,
  { node: name, group }: { readonly node: string; readonly group: number },
  change: (replica: ReplicaState) => ReplicaState,
): ClusterState {
  return withNode(state, name, (node) => {
    const replicas = new Map(node.replicas);
    replicas.set(group, change(replicas.get(group) ?? NEW_REPLICA));
    return { ...node, replicas };
  });
}

function without<K, V>(map: ReadonlyMap<K, V>, key: K): ReadonlyMap<K, V> {
  const rest = new Map(map);
  rest.delete(key);
  return rest;
}

/** Whether a node takes part in its groups. A paused one does not, although its process exists. */
export function isWorking(node: NodeState | undefined): boolean {
  return node?.process === 'up';
}

/** The node that leads a group, in the highest term if two say so; undefined if none that works does. */
export function leaderOf(state: ClusterState, group: number): string | undefined {
  let leader: string | undefined;
  let highest = -1;
  for (const node of state.nodes.values()) {
    const replica = node.replicas.get(group);
    if (!isWorking(node) || replica?.role !== 'leader' || replica.term <= highest) continue;
    leader = node.name;
    highest = replica.term;
  }
  return leader;
}

/** Working nodes that say that they lead a group, in order of name. */
export function leadersOf(state: ClusterState, group: number): readonly string[] {
  return [...state.nodes.values()]
    .filter((node) => isWorking(node) && node.replicas.get(group)?.role === 'leader')
    .map(({ name }) => name);
}

/** The data groups, in ascending order. */
export function groupsOf({ members }: ClusterState): readonly number[] {
  return [...members.keys()].sort((a, b) => a - b);
}

/** The groups that a node leads, in ascending order. */
export function groupsLedBy(state: ClusterState, node: string): readonly number[] {
  return groupsOf(state).filter((group) => leaderOf(state, group) === node);
}
