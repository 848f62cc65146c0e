import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Board } from '../view/board.js';
import type { Abilities } from '../view/choice-panel.js';
import { onFirstClick } from '../view/first-click.js';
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
  const [group, showGroup] = useState(1);
  const timeMs = useNow(cluster);
  const { record } = cluster;
  const state = record.stateAt(timeMs);
  return (
    <div class="live">
      <Board
        {...{ record, state, group, showGroup }}
        moving={(draw) => draw(timeMs)}
        act={(action) => cluster.do(action)}
        abilities={ABILITIES}
        story={<AvailabilityPanel availability={availabilityOf(state, cluster.lost)} cluster={cluster} />}
        controls={<h2>The last seconds</h2>}
        pxPerMs={PX_PER_MS}
      />
      <StoredKeys cluster={cluster} />
    </div>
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
        <button type="button" class={kind === 'lost' ? 'primary' : ''} onClick={onFirstClick(startOver)}>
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
