import { isFlotillaError } from '@flotilla/errors';
import type { GroupMembership } from '@flotilla/routing/internal';
import type { GroupStatus } from '../../host/group/group-status.js';
import type { ControlContext } from '../control/control-context.js';
import type { Step } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';

/** Delay before a failed report is retried (ms). */
const RETRY_MS = 200;

/**
 * Reports the members of the groups that this node leads to group 0, until it has them. That includes changes by an
 * earlier leader, which may have died before it could report. Group 0 ignores a lower `confIndex`.
 */
export function reportMemberships({ metadata, groups }: ControlContext): Step {
  /** The index of the last configuration change that each local replica applied. */
  const confIndexes = new Map<number, number>();
  /** The groups that may have something to report. */
  const pending = new Set<number>();

  async function report(membership: GroupMembership): Promise<void> {
    try {
      await metadata.propose({ kind: 'membership', membership });
    } catch (error) {
      // Group 0 would refuse the same report again.
      if (!isFlotillaError(error, 'InvalidArgument')) throw error;
    }
  }

  return (pass) => {
    for (const change of pass.changes) {
      if (change.kind === 'conf-change') confIndexes.set(change.group, change.index);
      else if (change.kind === 'replica-removed') confIndexes.delete(change.group);
      if (change.kind === 'conf-change' || change.kind === 'elected') pending.add(change.group);
    }
    if (pass.changes.some(({ kind }) => kind === 'metadata')) for (const { group } of groups.led()) pending.add(group);
    for (const group of pending) {
      const status = groups.set.get(group)?.isLeader === true ? groups.status(group) : undefined;
      const membership = status && unreported(metadata.state, status, confIndexes.get(group) ?? status.appliedIndex);
      if (membership === undefined) pending.delete(group);
      else pass.attempt(`report ${group}`, RETRY_MS, () => report(membership));
    }
  };
}

/** The members of a group, unless group 0 knows them or has a newer report. */
function unreported(state: MetadataState, status: GroupStatus, confIndex: number): GroupMembership | undefined {
  const { group, incarnation, confState } = status;
  const known = state.routing.groups.get(group);
  if (known?.incarnation !== incarnation || known.confIndex >= confIndex) return undefined;
  const voters = status.members;
  const learners = [...confState.learners, ...confState.learnersNext]
    .sort((a, b) => a - b)
    .filter((id) => !voters.includes(id));
  if (known.voters.join() === voters.join() && known.learners.join() === learners.join()) return undefined;
  return { group, incarnation, confIndex, voters, learners };
}
