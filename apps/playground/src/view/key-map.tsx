import { utf8Encode } from '@flotilla/bytes/internal';
import { type ClusterState, leaderOf } from '@flotilla/console/run/cluster-state';
import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

/** Options for `KeyMap`. */
export interface KeyMapProps {
  readonly state: ClusterState;
  readonly shown: number;
  readonly show: (group: number) => void;
}

/** The key space, divided among the groups, and the way of a key to its leader. */
export function KeyMap({ state, shown, show }: KeyMapProps): VNode {
  const [key, setKey] = useState('x');
  const { routing } = state;
  const vshard = vshardOfKey(utf8Encode(key));
  const group = routing[vshard];
  const leader = group === undefined ? undefined : leaderOf(state, group);
  const shares = [...Map.groupBy(routing.keys(), (id) => routing[id] ?? 0)].sort(([a], [b]) => a - b);
  return (
    <section class="key-map" aria-label="Where keys live">
      <h2>Where keys live</h2>
      <p class="path">
        <label>
          Key{' '}
          <input
            value={key}
            maxLength={60}
            onInput={(event) => setKey(event.currentTarget.value)}
            data-testid="map-key"
          />
        </label>
        <span data-testid="path">
          → vShard <b>{vshard}</b> → group <b>{group ?? '?'}</b> →{' '}
          {leader === undefined ? 'no leader now' : <b>{leader}</b>}
        </span>
      </p>
      <div class="shares" role="group" aria-label="Groups">
        {shares.map(([owner, vshards]) => (
          <button
            type="button"
            key={owner}
            style={{ flexGrow: vshards.length }}
            aria-label={`Group ${owner}: ${vshards.length} vShards`}
            aria-pressed={owner === shown}
            onClick={() => show(owner)}
          >
            <b>{owner}</b>
            {leaderOf(state, owner) ?? '–'}
            {owner === group ? <i style={{ left: `${(100 * vshards.indexOf(vshard)) / vshards.length}%` }} /> : null}
          </button>
        ))}
      </div>
      <p class="note">The groups, their leaders, and their shares of {VSHARD_COUNT.toLocaleString('en')} vShards.</p>
    </section>
  );
}
