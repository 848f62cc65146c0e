import { clusterEpoch, metadataVersions, oneCluster, readyOnce } from './control-plane-rules.js';
import { promiseAfterDurable, restartFromDisk, restartKeepsPromises } from './durability-rules.js';
import {
  electionSafety,
  monotonicTermAndVote,
  oneAppendSenderATerm,
  oneVoteATerm,
  onlyVotersLead,
  orderlyTransfer,
  votesForCompleteLogs,
  yieldsToHigherTerms,
} from './election-rules.js';
import { boundedQueues, type QueueBounds, groupsKeepRunning, noStuckGroup } from './health-rules.js';
import {
  noZombie,
  oneConfigurationChangeAtATime,
  oneConfigurationHistory,
  replicationFactor,
} from './membership-rules.js';
import {
  commitOnQuorum,
  followsTheLeader,
  leaderAppendOnly,
  leaderCompleteness,
  logMatching,
  monotonicCommit,
  snapshotOfCommitted,
} from './replication-rules.js';
import {
  acknowledgedWritesPresent,
  appliedWatermark,
  equalState,
  readSafety,
  stateMachineSafety,
} from './state-machine-rules.js';
import type { Invariant } from './invariant.js';

/** Creates the application-independent invariants. Those that detect causes come before those that detect effects. */
export const INVARIANTS: (bounds?: QueueBounds) => readonly Invariant[] = (bounds) => [
  restartFromDisk(),
  restartKeepsPromises(),
  monotonicTermAndVote(),
  promiseAfterDurable(),
  oneVoteATerm(),
  onlyVotersLead(),
  votesForCompleteLogs(),
  yieldsToHigherTerms(),
  electionSafety(),
  oneAppendSenderATerm(),
  leaderAppendOnly(),
  followsTheLeader(),
  logMatching(),
  commitOnQuorum(),
  leaderCompleteness(),
  monotonicCommit(),
  stateMachineSafety(),
  oneConfigurationChangeAtATime(),
  oneConfigurationHistory(),
  snapshotOfCommitted(),
  orderlyTransfer(),
  readSafety(),
  appliedWatermark(),
  equalState(),
  acknowledgedWritesPresent(),
  clusterEpoch(),
  readyOnce(),
  metadataVersions(),
  oneCluster(),
  boundedQueues(bounds),
  groupsKeepRunning(),
  noZombie(),
  noStuckGroup(),
  replicationFactor(),
];
