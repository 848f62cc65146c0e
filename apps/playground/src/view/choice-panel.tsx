import type { VNode } from 'preact';
import { type ClusterState, linkKey } from '../run/cluster-state.js';
import { entryWords } from '../run/entry-words.js';
import { messageWords } from '../run/message-words.js';
import type { Deed, LinkState } from '../run/run-plan.js';
import { type Choice, roleWord } from './ring.js';

/** The actions that a kind of cluster supports. */
export interface Abilities {
  /** Maximum number of servers. The button for adding one disappears at this limit. */
  readonly nodesMax: number;
  /** A group can be split while there are fewer groups than this. */
  readonly groupsMax: number;
  readonly links: readonly LinkState[];
  /** Whether a server can be paused. */
  readonly pauses: boolean;
}

/** Options for `ChoicePanel`. */
export interface ChoicePanelProps {
  readonly state: ClusterState;
  readonly group: number;
  readonly choice: Choice;
  readonly act: (deed: Deed) => void;
  readonly abilities: Abilities;
}

/** Shows the actions for the selected server or link, or explains the selected message. */
export function ChoicePanel(props: ChoicePanelProps): VNode {
  const { state, group, choice, act, abilities } = props;
  const isReading = choice?.kind === 'message' || choice?.kind === 'entry';
  return (
    <div class="choice" aria-live="polite" data-testid="choice">
      <Chosen {...props} />
      {isReading || state.nodes.size === 0 || state.nodes.size >= abilities.nodesMax ? null : (
        <button type="button" onClick={() => act({ kind: 'add' })}>
          Add a server
        </button>
      )}
      {isReading || !state.routing.includes(group) || state.members.size >= abilities.groupsMax ? null : (
        <button type="button" onClick={() => act({ kind: 'split', group })}>
          Split group {group}
        </button>
      )}
    </div>
  );
}

function Chosen({ state, group, choice, act, abilities }: ChoicePanelProps): VNode {
  if (choice === undefined) return <p>Click a server, a link, a message or an entry.</p>;
  if (choice.kind === 'message') {
    const { title, says, why } = messageWords(choice.message);
    return (
      <p>
        <b>{title}.</b> {says === '' ? null : <q>{says}</q>} {why}
      </p>
    );
  }
  if (choice.kind === 'entry') {
    const { node, entry } = choice;
    const commit = state.nodes.get(node)?.replicas.get(group)?.commit ?? 0;
    return (
      <p>
        <b>{entry.text}.</b> {entryWords(entry, node, entry.index <= commit)}
      </p>
    );
  }
  if (choice.kind === 'link') {
    const { a, b } = choice;
    const now = state.links.get(linkKey(a, b)) ?? 'whole';
    const words: Readonly<Record<LinkState, string>> = { whole: 'Mend it', cut: 'Cut it', slow: 'Slow it down' };
    return (
      <>
        <p>
          Link <b>{`${a} – ${b}`}</b>
        </p>
        {abilities.links
          .filter((each) => each !== now)
          .map((each) => (
            <button type="button" key={each} onClick={() => act({ kind: 'link', a, b, state: each })}>
              {words[each]}
            </button>
          ))}
      </>
    );
  }
  const node = state.nodes.get(choice.node);
  if (node === undefined) return <p>Click a server, a link, a message or an entry.</p>;
  const { name, process } = node;
  const deed = (kind: 'kill' | 'start' | 'wipe' | 'pause' | 'resume', label: string): VNode => (
    <button type="button" key={kind} class={kind === 'wipe' ? 'danger' : ''} onClick={() => act({ kind, node: name })}>
      {label}
    </button>
  );
  return (
    <>
      <p>
        <b>{name}</b> {roleWord(state, node, group)}
        {process === 'up' && !node.replicas.has(group) ? ' of this group yet: it needs no more than three' : null}
      </p>
      {process === 'down' ? deed('start', 'Start it') : deed('kill', 'Crash it')}
      {process === 'up' && abilities.pauses ? deed('pause', 'Pause it') : null}
      {process === 'paused' ? deed('resume', 'Let it go on') : null}
      {deed('wipe', 'Wipe its disk')}
    </>
  );
}
