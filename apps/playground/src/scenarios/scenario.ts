import type { ClusterState } from '@flotilla/console/run/cluster-state';
import type { CallOutcome, Focus, MessageKind } from '@flotilla/console/run/run-event';
import type { Action, LinkState, RunSetup } from '@flotilla/console/run/run-plan';

/** A story played by real nodes. Each sentence appears when the run reaches it, and uses the names of this run. */
export interface Scenario {
  readonly id: string;
  /**
   * The first seed that is tried: a run in which chance does not go as the story needs is dropped, and the next seed is
   * tried.
   */
  readonly setup: RunSetup;
  /** Tells the story. Rejects with `StoryMissed` if this run is another story. */
  play(stage: Stage): Promise<void>;
}

/** The cluster that a scenario runs on. */
export interface Stage {
  /** The cluster as it is now. */
  readonly state: ClusterState;
  /** The leader of group 1. @throws {StoryMissed} while there is none */
  leader(): string;
  /** All nodes but these, in order. */
  others(...nodes: readonly string[]): readonly string[];
  /** A step begins: one plain sentence, what a curious reader may want to know besides, and where to look. */
  say(sentence: string, more: string, focus: Focus): void;
  do(action: Action): void;
  /** Changes all links between two sets of nodes. */
  links(side: readonly string[], otherSide: readonly string[], state: LinkState): void;
  /** Lets time pass until one of these nodes leads group 1, and resolves to it. */
  elected(among: readonly string[]): Promise<string>;
  /** Lets virtual time pass. */
  wait(ms: number): Promise<void>;
  /**
   * Lets time pass until the cluster is so.
   *
   * @throws {StoryMissed} if that takes longer than `withinMs` (default 2,000)
   */
  until(condition: (state: ClusterState) => boolean, withinMs?: number): Promise<void>;
  /** Lets time pass until the latest client call has its answer. */
  answered(): Promise<void>;
  /** Lets time pass until all client calls have ended; resolves to their outcomes in order of arrival. */
  outcomes(): Promise<readonly CallOutcome[]>;
  /** Lets time pass until a message of that kind leaves. */
  sent(kind: MessageKind): Promise<void>;
  /** Lets time pass until a message of that kind arrives. */
  arrived(kind: MessageKind): Promise<void>;
  /** @throws {StoryMissed} unless it holds */
  expect(holds: boolean): void;
}

/** Chance took another way than the story needs. */
export class StoryMissed extends Error {
  override readonly name = 'StoryMissed';
}

/** The group that a story of a single group is about. */
export const GROUP = 1;

/** Whether the log of a node's replica has a write. */
export function hasWrite(state: ClusterState, node: string, text: string): boolean {
  return entryOf(state, node, text) !== undefined;
}

/** Whether a node knows that a write is committed. */
export function knowsCommitted(state: ClusterState, node: string, text: string): boolean {
  const index = entryOf(state, node, text)?.index;
  const commit = state.nodes.get(node)?.replicas.get(GROUP)?.commit ?? 0;
  return index !== undefined && index <= commit;
}

/** The entry of a write in a node's log. */
export function entryOf(state: ClusterState, node: string, text: string): { readonly index: number } | undefined {
  return state.nodes
    .get(node)
    ?.replicas.get(GROUP)
    ?.log.find((entry) => entry.text === text);
}

/** The role and term of a node in the group. */
export function roleOf(state: ClusterState, node: string): { readonly role: string; readonly term: number } {
  const replica = state.nodes.get(node)?.replicas.get(GROUP);
  return { role: replica?.role ?? 'none', term: replica?.term ?? 0 };
}

/** Joins names for a sentence: `n1, n2 and n3`. */
export function listOf(names: readonly (string | number)[]): string {
  return new Intl.ListFormat('en-GB').format(names.map(String));
}
