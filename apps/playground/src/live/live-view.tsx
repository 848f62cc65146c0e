import { leaderOf } from '@flotilla/console/run/cluster-state';
import type { Action } from '@flotilla/console/run/run-plan';
import { type Choice, Ring } from '@flotilla/console/view/ring';
import { TimeLine } from '@flotilla/console/view/time-line';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Abilities, ChoicePanel } from '../view/choice-panel.js';
import { ClientPanel } from '../view/client-panel.js';
import { EventList } from '../view/event-list.js';
import { KeyMap } from '../view/key-map.js';
import { Logs } from '../view/logs.js';
import { LiveCluster } from './live-cluster.js';
import { takePlace } from './place.js';
import { type Availability, availabilityOf } from '../run/availability.js';
import { StoredKeys } from './stored-keys.js';

const ABILITIES: Abilities = { nodesMax: 0, groupsMax: 0, links: ['cut', 'whole'], pauses: false };
/** Width of a second in the time line (px), in ms. */
const PX_PER_MS = 0.05;

/** A cluster of three nodes in this browser, in real time and on real storage. */
export function LiveView(): VNode {
  const [cluster, setCluster] = useState<LiveCluster | undefined>(undefined);
  const [failure, setFailure] = useState<string | undefined>(undefined);
  useEffect(() => {
    let opened: LiveCluster | undefined;
    let isGone = false;
    takePlace().then(
      (place) => {
        if (isGone) return;
        opened = new LiveCluster(place);
        opened.start();
        Object.assign((globalThis as { flotilla?: object }).flotilla ?? {}, { live: opened });
        setCluster(opened);
      },
      (error: unknown) => setFailure(String(error)),
    );
    return () => {
      isGone = true;
      opened?.close();
    };
  }, []);
  if (cluster !== undefined) return <LiveClusterView cluster={cluster} />;
  return <p class="card live">{failure ?? 'Starting three servers in this browser …'}</p>;
}

function LiveClusterView({ cluster }: { readonly cluster: LiveCluster }): VNode {
  const [choice, choose] = useState<Choice>(undefined);
  const [group, showGroup] = useState(1);
  const timeMs = useNow(cluster);
  const { record } = cluster;
  const state = record.stateAt(timeMs);
  const groups = [...new Set(state.routing)].sort((a, b) => a - b);
  const act = (action: Action): void => cluster.do(action);
  return (
    <>
      <div class="stage live">
        <div class="card picture">
          <Ring {...{ record, timeMs, group, choice, choose }} waitMaxMs={undefined} />
          <ChoicePanel {...{ state, group, choice, act }} abilities={ABILITIES} />
        </div>
        <div class="card told">
          <AvailabilityPanel availability={availabilityOf(state, cluster.lost)} cluster={cluster} />
        </div>
        <div class="card written">
          <h2>Logs of group {group}</h2>
          <Logs state={state} group={group} foundingIndex={0} choose={choose} />
        </div>
      </div>
      <div class="card">
        <h2>The last seconds</h2>
        <TimeLine {...{ record, timeMs, group, choose }} pxPerMs={PX_PER_MS} />
        <EventList {...{ record, timeMs, group, choose }} />
      </div>
      <div class="pair">
        <div>
          <ClientPanel calls={record.calls} timeMs={timeMs} act={act} />
          <StoredKeys cluster={cluster} />
        </div>
        <KeyMap
          routing={state.routing}
          groups={groups.map((each) => ({ group: each, leader: leaderOf(state, each) }))}
          nodes={[...state.nodes.keys()]}
          shown={group}
          show={showGroup}
        />
      </div>
    </>
  );
}

/** Shows whether the cluster can serve requests, and offers a reset if it is lost. */
function AvailabilityPanel({
  availability,
  cluster,
}: {
  readonly availability: Availability;
  readonly cluster: LiveCluster;
}): VNode {
  const { kind, says, more } = availability;
  const [isSure, setSure] = useState(false);
  const startOver = (): void => {
    if (kind === 'lost' || isSure) void cluster.startOver();
    setSure(kind !== 'lost' && !isSure);
  };
  return (
    <section class={`story availability ${kind}`} aria-label="State">
      <div role="status" data-testid="standing">
        <p class="says">{says}</p>
        <p class="more">{more}</p>
        {[...cluster.failures].map(([name, error]) => (
          <p key={name} class="failure">
            {name}: {error}
          </p>
        ))}
      </div>
      <div class="steps">
        <button type="button" class={kind === 'lost' ? 'primary' : ''} onClick={startOver}>
          {isSure ? 'Really delete everything?' : 'Start over'}
        </button>
        {isSure ? (
          <button type="button" onClick={() => setSure(false)}>
            No
          </button>
        ) : null}
      </div>
    </section>
  );
}

/** The cluster's time, at each picture of the screen. */
function useNow(cluster: LiveCluster): number {
  const [now, setNow] = useState(cluster.now());
  useEffect(() => {
    let frame = requestAnimationFrame(function next() {
      setNow(cluster.now());
      frame = requestAnimationFrame(next);
    });
    return () => cancelAnimationFrame(frame);
  }, [cluster]);
  return now;
}
