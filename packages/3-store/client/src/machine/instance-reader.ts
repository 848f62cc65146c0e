import {
  intactHead,
  type Head,
  inSlices,
  type InstanceState,
  loadState,
  NO_HEAD,
  type ReadKey,
  savePrefix,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { BasicCalls } from '../core/basic-client.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { CallOptions, RangeOptions } from '../data/requests.js';
import type { RangeResult } from '../data/results.js';
import type { InstanceOptions } from './instances-api.js';

/** The third argument of the question `state`. A member of release 0.11 needs it. See `Head.hasAppends`. */
export const READS_APPENDS = true;

/** Keys of one instance at one moment. */
export type Pairs = ReadonlyMap<string, KeyValuePair>;

/** Gives the states of one instance in the shape that a caller expects. States that it has returned never change. */
export interface StateReader {
  /** The keys that it needs, from the head on. */
  readonly range: { readonly key: string; readonly end: string };
  /**
   * Returns the same object while the state is the same. Undefined: the pairs are outdated, and newer ones are needed.
   */
  stateOf(pairs: Pairs, options: InstanceOptions): Promise<object | undefined>;
}

/** The options of a call, for a read of keys. */
export function readOptionsOf(
  options: InstanceOptions,
): CallOptions & { readonly consistency: 'stale' | 'linearizable' } {
  const { consistency = 'linearizable' } = options;
  return { ...options, consistency: consistency === 'local' ? 'stale' : consistency };
}

export async function fetchPairs(
  client: BasicCalls,
  range: StateReader['range'],
  given: InstanceOptions,
): Promise<Pairs> {
  const options = readOptionsOf(given);
  const pairs = new Map<string, KeyValuePair>();
  for (let next: RangeOptions | undefined = options; next !== undefined;) {
    const { kvs, more, cursor }: RangeResult = await client.range(range, next);
    for (const pair of kvs) pairs.set(pair.keyText(), pair);
    next = more ? { ...options, cursor: cursor as string } : undefined;
  }
  return pairs;
}

export function headAmong(pairs: Pairs, headKey: string): Head {
  const stored = pairs.get(headKey);
  return stored === undefined ? NO_HEAD : intactHead(stored.value, stored.modRevision);
}

export type StateDecoder = (pairs: Pairs) => Promise<InstanceState>;

/** Decodes one instance as it is stored. Each call applies only the patches since the last one. */
export function stateDecoder(runtime: Runtime, headKey: string): StateDecoder {
  let last: InstanceState | undefined;
  let seenRevision = 0;
  return async (pairs) => {
    const { saveId, parts } = last?.head ?? NO_HEAD;
    const [prefix, before] = [headKey + savePrefix(saveId), seenRevision];
    const revisionOf = (key: string): number => pairs.get(key)?.modRevision ?? 0;
    seenRevision = revisionOf(headKey);
    // An import may give a part other contents under the same name. A command writes the head, and leaves part 0 alone.
    if (seenRevision <= before || revisionOf(`${prefix}0`) > before) {
      for (let part = 0; part < parts; part++) seenRevision = Math.max(seenRevision, revisionOf(prefix + part));
      if (seenRevision > before) last = undefined;
    }
    const head = headAmong(pairs, headKey);
    const read: ReadKey = (suffix) => pairs.get(headKey + suffix)?.value;
    return (last = await inSlices(runtime, loadState({ head, read }, last, new Set())));
  };
}
