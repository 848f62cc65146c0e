import type { ClusterNode } from '@flotilla/cluster';
import { type ClockReadings, readWallClocks } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';

/** How long a reading waits for voters beyond a majority: at first, and if their answers are needed (ms). */
const PATIENCE_MS = { first: 50, second: 1_000 };

/**
 * Reads the wall clocks of a group's voters. A slow voter delays that only if the others leave the time in doubt.
 *
 * @param needsAll Whether these answers of a majority leave the time in doubt
 * @param done Called once, and at once if there is no other replica. Undefined: no majority has answered
 */
export function readVoterClocks(
  { node, runtime, group }: { readonly node: ClusterNode; readonly runtime: Runtime; readonly group: number },
  needsAll: (readings: ClockReadings) => boolean,
  done: (readings: ClockReadings | undefined) => void,
): void {
  const read = (patienceMs: number, then: typeof done): void => {
    try {
      readWallClocks({ node, runtime, time: runtime }, group, patienceMs, then);
    } catch {
      // The node has failed, or the replica is just being opened or dropped.
      done(undefined);
    }
  };
  read(PATIENCE_MS.first, (readings) => {
    const lacksVoters = readings?.voters.some((voter) => !readings.clocks.has(voter)) === true;
    if (lacksVoters && needsAll(readings)) read(PATIENCE_MS.second, done);
    else done(readings);
  });
}
