import { invalidConfig } from '@flotilla/errors/internal';
import { EntryType } from '@flotilla/raft-core';
import type { RecoveredGroup } from '@flotilla/storage';
import { isForkCommand } from './split-command.js';

/**
 * A machine without `fork` cannot replay a split. Returns the index of the last split in the log, or 0.
 *
 * @throws InvalidConfig if no snapshot covers it
 */
export function checkNoSplitToReplay(found: RecoveredGroup): number {
  const { group, snapshotMark } = found;
  const entries = found.packed ?? found.entries;
  for (let at = entries.length - 1; at >= 0; at--) {
    const entry = entries.at(at);
    if (entry?.type !== EntryType.Normal || !isForkCommand(entry.data)) continue;
    if (entry.index <= (snapshotMark?.index ?? 0)) return entry.index;
    throw invalidConfig(
      'machine',
      `has no method fork, which group ${group} needs to replay its last split. No state was changed. Start this ` +
        `member once with the former machine, call node.snapshotNow(${group}) on it, and then change the machine`,
    );
  }
  return 0;
}
