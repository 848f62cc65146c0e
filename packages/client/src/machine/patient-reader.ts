import { isFlotillaError } from '@flotilla/errors';
import { callOf } from '@flotilla/machine-format/internal';
import type { CallerParts } from './caller-parts.js';
import { fetchPairs, READS_APPENDS, type StateReader } from './instance-reader.js';
import { askMember } from './send-calls.js';

/**
 * A reader that tells damage from an import whose parts have not all come. Members answer only once they have. What is
 * read after that answer is either whole, or damaged for good.
 */
export function patientReader(
  parts: CallerParts,
  caller: { readerOf(headKey: string): StateReader },
  headKey: string,
): StateReader {
  const reader = caller.readerOf(headKey);
  const { range } = reader;
  return {
    range,
    stateOf: (pairs, options) =>
      reader.stateOf(pairs, options).catch(async (error: unknown) => {
        if (!isFlotillaError(error, 'InvalidArgument') || error.details.argument !== 'instance') throw error;
        const calls = [callOf('follow', [0, false, READS_APPENDS])];
        await askMember(parts, headKey, { question: 'state', calls }, options);
        await caller.readerOf(headKey).stateOf(await fetchPairs(parts.client, range, options), options);
        return undefined;
      }),
  };
}
