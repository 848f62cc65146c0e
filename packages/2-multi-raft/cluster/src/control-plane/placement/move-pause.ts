import { invalidArgument } from '@flotilla/errors/internal';
import type { Step } from '../control/reconcile-loop.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import type { MetadataState } from '../metadata/metadata-state.js';

export const PAUSED_REMARK = 'moves are paused until "flotilla rebalance resume"';

/**
 * Refuses an operation that would only wait for the rebalancer.
 *
 * @param refused Reads like `node 3 cannot be removed`
 * @throws {FlotillaError} InvalidArgument while moves are paused
 */
export function checkNotPaused({ movesPaused }: MetadataState, argument: string, refused: string): void {
  if (movesPaused) throw invalidArgument(argument, `${refused} now: ${PAUSED_REMARK}. Nothing was changed`);
}

/** Emits an event when moves are paused or resumed. */
export function reportPauses(onEvent: ClusterEventListener): Step {
  return (pass) => {
    for (const change of pass.changes) {
      if (change.kind !== 'metadata' || change.state.movesPaused === change.previous.movesPaused) continue;
      onEvent({ name: change.state.movesPaused ? 'rebalancer.paused' : 'rebalancer.resumed' });
    }
  };
}
