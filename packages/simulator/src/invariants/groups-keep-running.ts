import { isFlotillaError } from '@flotilla/errors';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import { type Invariant, violated } from './invariant.js';

/**
 * No core or state machine throws, unless its disk is damaged. The core's assertions often find a bug before it is
 * visible from outside.
 */
export class GroupsKeepRunning implements Invariant {
  readonly name = 'groups-keep-running';
  readonly hears: readonly ObservationKind[] = ['group-stopped'];

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'group-stopped' || subject === undefined) return;
    const { error } = observation;
    if (isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed')) return;
    violated(this.name, `${subject.toString()} stopped: ${error.stack ?? error.message}`);
  }
}
