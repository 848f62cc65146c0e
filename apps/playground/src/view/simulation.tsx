import { leaderOf } from '@flotilla/console/run/cluster-state';
import type { RunPlan } from '@flotilla/console/run/run-plan';
import { type Choice, Ring } from '@flotilla/console/view/ring';
import { TimeLine } from '@flotilla/console/view/time-line';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Player } from '../player/player.js';
import { addressOf } from '../player/share-link.js';
import { useFrames, usePlayer } from '../player/use-player.js';
import { SCENARIO_TITLES } from '../scenarios/scenario-titles.js';
import { type Abilities, ChoicePanel } from './choice-panel.js';
import { ClientPanel } from './client-panel.js';
import { Controls } from './controls.js';
import { EventList } from './event-list.js';
import { KeyMap } from './key-map.js';
import { Logs } from './logs.js';
import { StoryCard } from './story-card.js';

/** The initial setup of free play. */
const FREE_PLAY: RunPlan = { seed: 1, nodes: 3, groups: 1, preVote: true, actions: [] };
const ABILITIES: Abilities = { nodesMax: 7, groupsMax: 8, links: ['cut', 'slow', 'whole'], pauses: true };
const PX_PER_MS = 3.2;
/** Twice the election timeout of the simulated nodes (ms). */
const WAIT_MAX_MS = 300;

/** Real nodes in virtual time: scenarios, and free play. */
export function SimulationView({ player }: { readonly player: Player }): VNode {
  const [choice, choose] = useState<Choice>(undefined);
  useFrames(player);
  useKeys(player);
  const record = usePlayer(player, (shown) => shown.record);
  const state = usePlayer(player, (shown) => shown.record.stateAt(shown.timeMs));
  const group = usePlayer(player, (shown) => shown.group);
  const groups = [...new Set(state.routing)].sort((a, b) => a - b);
  const act = player.do.bind(player);
  return (
    <>
      <ScenarioChoice player={player} chosen={() => choose(undefined)} />
      <div class="stage">
        <div class="card picture">
          <MovingRing player={player} choice={choice} choose={choose} />
          <ChoicePanel state={state} group={group} choice={choice} act={act} abilities={ABILITIES} />
        </div>
        <div class="card told">
          <StoryCard player={player} />
        </div>
        <div class="card written">
          <h2>{state.members.size > 1 ? `Logs of group ${group}` : 'Logs'}</h2>
          <Logs state={state} group={group} foundingIndex={record.foundingIndex(group)} choose={choose} />
        </div>
      </div>
      <div class="card">
        <Controls player={player} />
        <MovingTimeLine player={player} choose={choose} />
        <LatestEvents player={player} choose={choose} />
      </div>
      <div class="pair">
        <Calls player={player} />
        <KeyMap
          routing={state.routing}
          groups={groups.map((each) => ({ group: each, leader: leaderOf(state, each) }))}
          nodes={[...state.nodes.keys()]}
          shown={group}
          show={(each) => player.showGroup(each)}
        />
      </div>
      <ShareLink player={player} key={String(record.steps.length)} />
    </>
  );
}

function ScenarioChoice({ player, chosen }: { readonly player: Player; readonly chosen: () => void }): VNode {
  const open = usePlayer(player, ({ subject }) => (subject.kind === 'scenario' ? subject.id : undefined));
  return (
    <nav class="scenarios" aria-label="Scenarios">
      {[...SCENARIO_TITLES].map(([id, title], at) => (
        <button
          type="button"
          key={id}
          aria-pressed={open === id}
          onClick={() => {
            chosen();
            player.openScenario(id);
          }}
        >
          <small>{at + 1}</small> {title}
        </button>
      ))}
      <button
        type="button"
        aria-pressed={open === undefined}
        onClick={() => {
          chosen();
          player.showGroup(1);
          player.openPlan({ ...FREE_PLAY, seed: 1 + Math.floor(Math.random() * 1_000_000) });
        }}
      >
        Free play
      </button>
    </nav>
  );
}

/** Drawn at each frame, and nothing else with it. */
function MovingRing(props: {
  readonly player: Player;
  readonly choice: Choice;
  readonly choose: (choice: Choice) => void;
}): VNode {
  const { player, choice, choose } = props;
  const timeMs = usePlayer(player, (shown) => shown.timeMs);
  const { record, group } = player;
  return <Ring {...{ record, timeMs, group, choice, choose }} waitMaxMs={WAIT_MAX_MS} />;
}

function MovingTimeLine({
  player,
  choose,
}: {
  readonly player: Player;
  readonly choose: (choice: Choice) => void;
}): VNode {
  const timeMs = usePlayer(player, (shown) => shown.timeMs);
  return <TimeLine record={player.record} timeMs={timeMs} group={player.group} choose={choose} pxPerMs={PX_PER_MS} />;
}

/** Drawn when a message leaves or arrives. */
function LatestEvents({
  player,
  choose,
}: {
  readonly player: Player;
  readonly choose: (choice: Choice) => void;
}): VNode {
  usePlayer(player, (shown) => shown.record.previousMoment(shown.timeMs + 0.02, shown.group));
  const { record, timeMs, group } = player;
  return <EventList {...{ record, timeMs, group, choose }} />;
}

function Calls({ player }: { readonly player: Player }): VNode {
  const calls = usePlayer(player, (shown) => shown.record.calls);
  const count = usePlayer(
    player,
    (shown) => shown.record.calls.filter(({ calledMs }) => calledMs <= shown.timeMs).length,
  );
  // Without calls nothing moves here.
  const timeMs = usePlayer(player, (shown) => (count === 0 ? 0 : shown.timeMs));
  return <ClientPanel calls={calls} timeMs={timeMs} act={(action) => player.do(action)} />;
}

function ShareLink({ player }: { readonly player: Player }): VNode {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    const address = addressOf(player);
    history.replaceState(null, '', address);
    await navigator.clipboard?.writeText(location.href).catch(() => undefined);
    setCopied(true);
    setTimeout(() => setCopied(false), 2_000);
  };
  return (
    <p class="share note">
      <button type="button" onClick={() => void copy()} data-testid="share">
        {isCopied ? 'The link is in the address bar, and copied' : 'Copy a link to this moment'}
      </button>{' '}
      Keys: space plays and pauses, ← and → go from message to message.
    </p>
  );
}

/** Space plays and pauses, arrows go from message to message, where no field or button has the keys. */
function useKeys(player: Player): void {
  useEffect(() => {
    const pressed = (event: KeyboardEvent): void => {
      const { target } = event;
      const isTaken =
        target instanceof Element && target.closest('input, select, button, textarea, [role=button]') !== null;
      if (isTaken || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key === ' ') player.toggle();
      else if (event.key === 'ArrowRight') player.stepMessage(1);
      else if (event.key === 'ArrowLeft') player.stepMessage(-1);
      else return;
      event.preventDefault();
    };
    document.addEventListener('keydown', pressed);
    return () => document.removeEventListener('keydown', pressed);
  }, [player]);
}
