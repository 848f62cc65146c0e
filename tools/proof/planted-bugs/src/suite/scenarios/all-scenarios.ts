import { brokenSnapshot } from './broken-snapshot.js';
import { changeOnAHungDisk } from './change-on-a-hung-disk.js';
import { failingTransaction, lateAttempt, lostAnswers, silentClients } from './client-requests.js';
import { compactionUnderASnapshot } from './compaction-under-a-snapshot.js';
import { crashWhileAReplicaOpens } from './crash-while-a-replica-opens.js';
import { delayedReadAnswers } from './delayed-read-answers.js';
import { evenHalves, healthyTransfer, lostCampaign, returningFollower } from './elections.js';
import { figure8 } from './figure-8.js';
import { hungDisk } from './hung-disk.js';
import { idleLeaderDies } from './idle-leader-dies.js';
import { jointLeaderLost } from './joint-leader-lost.js';
import { jointWithoutTheOldHalf } from './joint-without-the-old-half.js';
import { laggingFollower } from './lagging-follower.js';
import { lateAppends } from './late-appends.js';
import { longOldTail } from './long-old-tail.js';
import {
  deafLeader,
  deposedWithProposals,
  frozenLeader,
  halfSeenLeader,
  isolatedLeader,
} from './partitioned-leaders.js';
import type { Scenario } from './scenario.js';
import { slowFollowerDisk } from './slow-follower-disk.js';
import { snapshotBelowATail } from './snapshot-below-a-tail.js';
import { snapshotDuringARestore } from './snapshot-during-a-restore.js';
import { snapshotOverWaitingEntries } from './snapshot-over-waiting-entries.js';
import { splitsUnderLoad } from './splits-under-load.js';
import { staleReadAfterARestart } from './stale-read-after-a-restart.js';
import { joinDuringAnElection, powerCutInASplit } from './stalled-split.js';
import { wipedMemberReturns } from './wiped-member-returns.js';

export const SCENARIOS: readonly Scenario[] = [
  brokenSnapshot,
  changeOnAHungDisk,
  compactionUnderASnapshot,
  crashWhileAReplicaOpens,
  deafLeader,
  delayedReadAnswers,
  deposedWithProposals,
  evenHalves,
  failingTransaction,
  figure8,
  frozenLeader,
  halfSeenLeader,
  healthyTransfer,
  hungDisk,
  idleLeaderDies,
  isolatedLeader,
  joinDuringAnElection,
  jointLeaderLost,
  jointWithoutTheOldHalf,
  laggingFollower,
  lateAppends,
  lateAttempt,
  longOldTail,
  lostAnswers,
  lostCampaign,
  powerCutInASplit,
  returningFollower,
  silentClients,
  slowFollowerDisk,
  snapshotBelowATail,
  snapshotDuringARestore,
  snapshotOverWaitingEntries,
  splitsUnderLoad,
  staleReadAfterARestart,
  wipedMemberReturns,
];
