import { isFlotillaError } from '@flotilla/errors';
import type { ClusterEvent } from './cluster-event.js';

/** The event for `GroupObserver.damageFound`. */
export function damageEvent(found: Error, failure: Error | undefined): ClusterEvent {
  // The message of StorageCorrupt has advice for a node that cannot start.
  const damage = isFlotillaError(found, 'StorageCorrupt')
    ? `${found.details.path} at byte ${found.details.offset}: ${found.details.reason}`
    : found.message;
  return failure === undefined
    ? { name: 'storage.renewed', damage }
    : { name: 'storage.damaged', damage, error: failure.message };
}
