import { invalidConfig } from '@flotilla/errors/internal';
import { EntryType } from '@flotilla/raft-core';
import type { RecoveredGroup } from '@flotilla/storage';
import { isForkCommand } from './split-command.js';

/** @throws InvalidConfig if a start would replay a split of this group, which a machine without `fork` cannot do */
export function checkNoSplitToReplay(found: RecoveredGroup): void {
  const { group, snapshotMark } = found;
  const entries = found.packed ?? found.entries;
  for (let at = entries.length - 1; at >= 0; at--) {
    const entry = entries.at(at);
    if (entry === undefined || entry.index <= (snapshotMark?.index ?? 0)) return;
    if (entry.type !== EntryType.Normal || !isForkCommand(entry.data)) continue;
    throw invalidConfig(
      'machine',
      `has no method fork, which group ${group} needs to replay its last split. No state was changed. Start this ` +
        `member once with the former machine, call node.snapshotNow(${group}) on it, and then change the machine`,
    );
  }
}
