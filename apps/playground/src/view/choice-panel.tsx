import { type ClusterState, linkKey } from '@flotilla/console/run/cluster-state';
import { messageWords } from '@flotilla/console/run/describe-messages';
import type { EntryKind, LoggedEntry } from '@flotilla/console/run/run-event';
import type { Action, LinkState } from '@flotilla/console/run/run-plan';
import { type Choice, roleWord } from '@flotilla/console/view/ring';
import type { VNode } from 'preact';
import { onFirstClick } from './first-click.js';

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
  readonly act: (action: Action) => void;
  readonly abilities: Abilities;
}

/** Shows the actions for the selected server or link, or explains the selected message. */
export function ChoicePanel(props: ChoicePanelProps): VNode {
  const { state, group, choice, act, abilities } = props;
  const isReading = choice?.kind === 'message' || choice?.kind === 'entry';
  const hasSpareServers = state.nodes.size >= 5 && state.members.get(group)?.voters.length === 3;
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
      {isReading || !hasSpareServers ? null : (
        <button type="button" onClick={() => act({ kind: 'replicate', replicas: 5 })}>
          Keep five copies
        </button>
      )}
    </div>
  );
}

/** While nothing is selected: why a server is empty, or else what can be clicked. */
function Hint({ state: { nodes, members }, group }: Pick<ChoicePanelProps, 'state' | 'group'>): VNode {
  const voters = members.get(group)?.voters ?? [];
  const spare = [...nodes.values()].find(({ replicas }) => replicas.size === 0);
  const isComplete = members.size === 1 && voters.length >= 3 && nodes.size > voters.length;
  return (
    <p class="note">
      {spare !== undefined && isComplete
        ? `${spare.name} is a spare: the group keeps only ${voters.length} copies.`
        : 'Click any part of the picture, or an entry of a log.'}
    </p>
  );
}

function Chosen({ state, group, choice, act, abilities }: ChoicePanelProps): VNode {
  if (choice === undefined) return <Hint state={state} group={group} />;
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
            <button type="button" key={each} onClick={onFirstClick(() => act({ kind: 'link', a, b, state: each }))}>
              {words[each]}
            </button>
          ))}
      </>
    );
  }
  const node = state.nodes.get(choice.node);
  if (node === undefined) return <Hint state={state} group={group} />;
  const { name, process } = node;
  const action = (kind: 'kill' | 'start' | 'wipe' | 'pause' | 'resume', label: string): VNode => (
    <button
      type="button"
      key={kind}
      class={kind === 'wipe' ? 'danger' : ''}
      onClick={onFirstClick(() => act({ kind, node: name }))}
    >
      {label}
    </button>
  );
  return (
    <>
      <p>
        <b>{name}</b> {roleWord(state, node, group)}
        {process === 'up' && !node.replicas.has(group) ? ` of group ${group}` : null}
      </p>
      {process === 'down' ? action('start', 'Start it') : action('kill', 'Crash it')}
      {process === 'up' && abilities.pauses ? action('pause', 'Pause it') : null}
      {process === 'paused' ? action('resume', 'Let it go on') : null}
      {action('wipe', 'Wipe its disk')}
    </>
  );
}

const PURPOSES: Readonly<Record<EntryKind, string>> = {
  write: 'Every server applies the entries of its log in order, and so comes to the same data.',
  leader:
    'A new leader begins its term with an entry that says nothing: once that is committed, so is everything before it.',
  members: 'Who belongs to the group is written in the log, too, so that all agree on who counts for a majority.',
  session: 'A client makes itself known, so that a write that it has to send twice is done once.',
  split: 'A split is written in the log, too, so that all servers divide the keys between the same two writes.',
};

/** Describes an entry in a server's log, and whether it is committed. */
function entryWords(entry: LoggedEntry, node: string, isCommitted: boolean): string {
  const certainty = isCommitted
    ? `${node} knows that a majority has it: it stays for ever.`
    : `${node} does not know whether a majority has it: another leader may still replace it.`;
  return `Entry ${entry.index} in the log of ${node}, from term ${entry.term}. ${certainty} ${PURPOSES[entry.kind]}`;
}
