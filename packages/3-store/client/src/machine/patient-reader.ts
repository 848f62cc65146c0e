import { callOf } from '@flotilla/machine-format/internal';
import { IMPORTED_SUFFIX } from '@flotilla/protocol/internal';
import type { CallerParts } from './caller-parts.js';
import { fetchPairs, type Pairs, READS_APPENDS, type StateReader } from './instance-reader.js';
import { askMember } from './send-calls.js';

/**
 * A reader that decodes no half of an import. Members answer only once all parts have come, so pairs that are still the
 * newest after that answer are whole, or damaged for good.
 */
export function patientReader(parts: CallerParts, reader: StateReader): StateReader {
  const { range } = reader;
  return {
    range,
    async stateOf(pairs, options) {
      const imported = importRevisionOf(pairs, range.key);
      if (imported > 0) {
        const calls = [callOf('follow', [0, false, READS_APPENDS])];
        await askMember(parts, range.key, { question: 'state', calls }, options);
        const listing = { ...options, keysOnly: true };
        if (importRevisionOf(await fetchPairs(parts.client, range, listing), range.key) !== imported) return undefined;
      }
      return reader.stateOf(pairs, options);
    },
  };
}

/** The revision of the last key that was imported; 0 if a leader has changed the instance since. */
function importRevisionOf(pairs: Pairs, headKey: string): number {
  const revision = pairs.get(headKey + IMPORTED_SUFFIX)?.modRevision ?? 0;
  return revision < (pairs.get(headKey)?.modRevision ?? 0) ? 0 : revision;
}
