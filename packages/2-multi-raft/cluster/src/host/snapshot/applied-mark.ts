import { type FlotillaError, invariant, notReady } from '@flotilla/errors/internal';
import type { SnapshotMark } from '@flotilla/storage';
import type { Group } from '../group/group.js';

/** The mark for a snapshot or a checkpoint of a replica's present state. @throws NotReady if it has none of its own */
export function appliedMark(group: Group): SnapshotMark {
  const index = group.appliedIndex;
  if (group.delivery.isInstalling || index === 0) throw nothingToTake(group);
  const term = group.log.term(index);
  invariant(typeof term === 'number', () => `the applied entry ${index} of group ${group.id} is not in its log`);
  return { index, term, confState: group.confState };
}

function nothingToTake({ id, delivery: { isInstalling } }: Group): FlotillaError<'NotReady'> {
  return notReady(isInstalling ? 'a snapshot is being installed' : 'nothing is applied', {
    message: `group ${id} has no state of its own to take a snapshot of`,
  });
}
