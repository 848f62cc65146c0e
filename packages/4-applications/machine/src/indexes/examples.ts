// The instances by which members compare their index functions, with each other and with what is stored.
import { utf8Decode } from '@flotilla/bytes/internal';
import type { KvStore } from '@flotilla/kv';
import { storedHeadOf } from '@flotilla/kv/internal';
import type { ShapedState, Steps } from '@flotilla/machine-format/internal';
import {
  entriesPrefix,
  fromOneByteString,
  type IndexLocation,
  instancesPrefix,
  keyspacePrefix,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { CommittedStates } from '../replica/committed-states.js';
import { IndexBuilds } from './index-builds.js';
import { loadInstance, type Visited } from './instance-walks.js';

/** A member looks at about this many of its instances, and ends early once their states take this much. */
export const EXAMPLES_MAX = 256;
const EXAMPLES_BYTES_MAX = 4 * 1_048_576;
/** The last writes of a store that are searched for instances. */
const RECENT_WRITES_MAX = 1_024;

/** An instance as it is stored. */
export interface Example {
  readonly state: ShapedState;
  /** See `ENTRIES_SUFFIX`. */
  readonly list: Uint8Array;
  /** The locations that are complete in its vShard, so that its list is right for them. */
  readonly built: readonly IndexLocation[];
}

export function exampleOf(store: KvStore, { address, state, entries }: Visited): Example {
  const built = new IndexBuilds(store, address.machine).rightIn(vshardOfKey(address.key));
  return { state: state.current, list: entries, built };
}

/** The entries of a list in one location, as a `Result`. */
export function storedResultOf(list: Uint8Array, { name }: IndexLocation): string {
  try {
    const lines = utf8Decode(list).split('\n');
    return lines.flatMap((line) => (line.startsWith(`${name}/`) ? [line.slice(name.length + 1)] : [])).join('\n');
  } catch {
    // A client has overwritten the list.
    return '';
  }
}

/** Takes instances in turns from all stores, and from all ends at which unusual ones may be found. */
export function* examplesIn(stores: readonly KvStore[], machine: string, committed: CommittedStates): Steps<Example[]> {
  const perStore = Math.ceil(EXAMPLES_MAX / stores.length);
  const heads: (readonly string[])[] = [];
  for (const store of stores) {
    heads.push(headsIn(store, machine, perStore));
    yield;
  }
  const examples = [];
  let bytes = 0;
  for (let turn = 0; heads.some((own) => turn < own.length); turn++) {
    for (const [at, store] of stores.entries()) {
      const head = heads[at]?.[turn];
      if (
        head === undefined ||
        store.splits.hasLeft(vshardOfKey(fromOneByteString(head, Math.max(0, head.indexOf('{')))))
      )
        continue;
      const instance = yield* loadInstance(committed, store, head);
      if (instance === undefined || instance.state.head.id === 0) continue;
      examples.push(exampleOf(store, instance));
      bytes += instance.state.current.size;
      if (examples.length === EXAMPLES_MAX || bytes > EXAMPLES_BYTES_MAX) return examples;
      yield;
    }
  }
  return examples;
}

/** An index may have entries for very few instances, so its own first and last ones are among the sources. */
function headsIn(store: KvStore, machine: string, count: number): string[] {
  const instances = keyspacePrefix(0) + instancesPrefix(machine);
  const locations = new IndexBuilds(store, machine).someLocations.map(
    ({ name }) => `${keyspacePrefix(0)}${entriesPrefix(machine)}${name}/`,
  );
  const sources = [
    ...locations.flatMap((prefix) => [false, true].map((isLast) => heads(store, prefix, isLast, count, storedHeadOf))),
    recentHeads(store, instances, count),
    ...[false, true].map((isLast) =>
      heads(store, instances, isLast, count, (key) => key.slice(0, key.indexOf('}') + 1)),
    ),
  ];
  const inTurns = Array.from({ length: count }, (_, turn) => sources.flatMap((source) => source[turn] ?? []));
  return [...new Set(inTurns.flat())];
}

/** The instances of the first or the last keys with a prefix. */
function heads(
  store: KvStore,
  prefix: string,
  isLast: boolean,
  count: number,
  headOf: (key: string) => string,
): string[] {
  const found = [];
  for (let bound = isLast ? `${prefix}\u00ff` : prefix; found.length < count;) {
    const [[key] = ['']] = isLast ? store.descending(bound, 'live') : store.ascending(bound, 'live');
    const end = key.indexOf('}');
    if (!key.startsWith(prefix) || end < 0) break;
    found.push(headOf(key));
    // No other key of this instance or entry is looked at.
    bound = key.slice(0, end) + (isLast ? '}' : '~');
  }
  return found;
}

function recentHeads({ history }: KvStore, prefix: string, count: number): string[] {
  const found = new Set<string>();
  for (let at = history.end - 1; at >= Math.max(history.first, history.end - RECENT_WRITES_MAX); at--) {
    const { key } = history.at(at);
    if (key.startsWith(prefix) && key.endsWith('}') && found.add(key).size === count) break;
  }
  return [...found];
}
