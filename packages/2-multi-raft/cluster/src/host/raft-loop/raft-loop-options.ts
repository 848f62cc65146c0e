import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, MachineFolders, SnapshotStore } from '@flotilla/storage';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import type { RebuildPeers } from '../healing/peer-snapshots.js';
import type { EpochMark, PeerNetwork } from '../peers/peer-network.js';
import type { GivenSnapshotOptions } from '../snapshot/snapshot-options.js';
import type { LearnerPromotion } from './learner-promotion.js';

/** Options for a `RaftLoop`. Its owner closes `log`, `snapshots` and `peers`. */
export interface RaftLoopOptions {
  readonly groups: HostedGroups;
  readonly log: LogEngine;
  readonly snapshots: SnapshotStore;
  /** For state machines on disk. */
  readonly machineFolders?: MachineFolders | undefined;
  /** Tells this node's data folder from any other, in the checkpoints of those machines. */
  readonly folderId?: string | undefined;
  /** When snapshots are taken, and how they are sent. */
  readonly snapshotting?: GivenSnapshotOptions | undefined;
  readonly peers: PeerNetwork;
  readonly runtime: Runtime;
  /** Length of a tick (default 50 ms). */
  readonly tickMs?: number | undefined;
  /** Without it batches carry epoch 0. */
  readonly epoch?: EpochMark;
  /** Without it learners stay learners. */
  readonly promotion?: LearnerPromotion | undefined;
  /** Without them, a stopped replica is reopened, but never rebuilt. */
  readonly rebuildPeers?: RebuildPeers | undefined;
  /** The disk is full (`error`), or has room again (undefined). The loop keeps running. */
  readonly onRoom?: (error: FlotillaError | undefined) => void;
  /** The loop stopped by itself: its disk failed (StorageFailed), or it has a bug (Internal). Called once. */
  readonly onFailed?: (error: FlotillaError) => void;
}
