import { utf8Encode } from '@flotilla/bytes';
import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

/** The leader of a group. */
export interface MappedGroup {
  readonly group: number;
  readonly leader: string | undefined;
}

/** Options for `KeyMap`. */
export interface KeyMapProps {
  /** The group of each vShard. */
  readonly routing: readonly number[];
  readonly groups: readonly MappedGroup[];
  /** Names of all nodes: each has a shade. */
  readonly nodes: readonly string[];
  readonly shown: number;
  readonly show: (group: number) => void;
}

const COLUMNS = 64;
const ROWS = VSHARD_COUNT / COLUMNS;

/** The 1,024 parts of the key space, by the server that leads them, and the way of a key to its leader. */
export function KeyMap({ routing, groups, nodes, shown, show }: KeyMapProps): VNode {
  const [key, setKey] = useState('x');
  const vshard = vshardOfKey(utf8Encode(key));
  const group = routing[vshard];
  const leaders = new Map(groups.map((each) => [each.group, each.leader]));
  const leader = group === undefined ? undefined : leaders.get(group);
  const shadeOf = (name: string | undefined): string => (name === undefined ? 'nobody' : `shade${nodes.indexOf(name)}`);
  // In the order of their numbers, the vShards of a group would be scattered all over the map.
  const cells = routing.map((owner, id) => ({ owner, id })).sort((a, b) => a.owner - b.owner);
  const target = Math.max(
    0,
    cells.findIndex(({ id }) => id === vshard),
  );
  return (
    <section class="card key-map" aria-label="Where keys live">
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
      <svg viewBox={`0 0 ${COLUMNS} ${ROWS}`} role="img" aria-label={`${VSHARD_COUNT} vShards by group and leader`}>
        {groups.map((each) => (
          <path
            key={each.group}
            class={`${shadeOf(each.leader)} ${each.group === shown ? 'shown' : ''}`}
            d={cells.map(({ owner }, at) => (owner === each.group ? square(at) : '')).join('')}
          />
        ))}
        <rect
          class="target"
          x={Math.floor(target / ROWS) - 0.15}
          y={(target % ROWS) - 0.15}
          width="1.3"
          height="1.3"
          rx="0.3"
        />
      </svg>
      <ul class="groups" aria-label="Groups">
        {groups.map((each) => (
          <li key={each.group}>
            <button type="button" aria-pressed={each.group === shown} onClick={() => show(each.group)}>
              <i class={shadeOf(each.leader)} /> group {each.group}: {each.leader ?? 'no leader'}
            </button>
          </li>
        ))}
      </ul>
      <p class="note">
        Keys are spread over {VSHARD_COUNT.toLocaleString('en')} vShards, here sorted by group. A shade is the server
        that leads.
      </p>
    </section>
  );
}

function square(cell: number): string {
  return `M${Math.floor(cell / ROWS)}.06 ${cell % ROWS}.06h.88v.88h-.88z`;
}
