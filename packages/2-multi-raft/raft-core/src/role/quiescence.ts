import { isJoint } from '../conf-change/configuration.js';
import { Role } from '../raw-node/ready.js';
import type { Progress } from '../tracker/progress.js';
import type { Raft } from './raft.js';

/**
 * Whether this node needs no clock as far as it knows: its log is committed and applied, its leader is known, and no
 * membership change is pending. On a leader, all members must also have the whole log, and no read or transfer may be
 * pending.
 */
export function canQuiesce(raft: Raft): boolean {
  const { log, tracker } = raft;
  const { lastIndex } = log;
  if (raft.config.readOnly === 'lease-based' || raft.leader === 0) return false;
  if (log.commit !== lastIndex || log.applied !== lastIndex || log.unstable.snapshot !== undefined) return false;
  if (isJoint(tracker.configuration)) return false;
  if (raft.role !== Role.Leader) return raft.role === Role.Follower;
  if (raft.transferee !== 0 || raft.reads.length > 0 || raft.postponedReads.length > 0) return false;
  // A learner may be absent for any time. The host monitors the other hosts and decides about the present ones.
  return tracker.progress.every((progress: Progress) => progress.learner || progress.match === lastIndex);
}
