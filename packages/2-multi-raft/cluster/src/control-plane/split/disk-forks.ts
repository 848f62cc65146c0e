// A parent on disk keeps the data of the leaving vShards frozen from `fork` until `release`, and each voter copies it
// into the child's folder. The held fork has only what is in memory: the sessions, and the store of a group of tenants.
import type { FlotillaError } from '@flotilla/errors';
import type { Split } from '@flotilla/routing';
import type { SnapshotMark } from '@flotilla/storage';
import type { GroupSpec } from '../../host/group-set/group-set.js';
import { innerOf } from '../../host/group/machine-turns.js';
import type { FirstSnapshot, FirstSnapshots } from '../../host/snapshot/first-snapshots.js';
import { onlyVoters } from '../../host/snapshot/staged-snapshot.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { MetadataState, PendingSplit } from '../metadata/metadata-state.js';
import type { ReplicaKeeper } from '../placement/replica-keeper.js';
import type { CopyRequests, CopyState, WantedCopy } from './copy-requests.js';

/** The mark of a checkpoint during a copy. A replica that starts from it is empty, and gets a snapshot. */
export const NO_STATE: SnapshotMark = { index: 0, term: 0, confState: /* @__PURE__ */ onlyVoters([]) };

/** What the steps of a split work with. */
export interface SplitContext extends ControlContext {
  readonly replicas: ReplicaKeeper;
  readonly firstSnapshots: FirstSnapshots;
}

/** Where a copy goes. Each method rejects once the copy is given up. */
export interface CopyTarget {
  /** Resolves to the child's folder, empty, for a copy that needs no machine yet. */
  emptyFolder(): Promise<string>;
  /** Opens the child's machine on that folder. Call it once. */
  open(): Promise<StateMachine>;
  /** Lets that machine store what it has so far. */
  checkpoint(): Promise<void>;
  /** Calls `use` right after a checkpoint of the parent, before its next command. The next checkpoint waits for it. */
  afterCheckpointOfParent(use: () => Promise<void>): Promise<void>;
  /** Lets other work run. Call it after each step, and before a write that follows any other wait. */
  pause(): Promise<void>;
}

/** One voter's copy of the leaving data. Its calls never overlap. */
export interface ChildCopy extends Disposable {
  readonly copiedBytes: number;
  /** Copies what has changed since the last call; at first, all. */
  catchUp(): Promise<void>;
  /** Completes the child's state after the fork. The next checkpoint makes it durable. @param held The held fork */
  finish(held: AsyncIterable<Uint8Array>): Promise<void>;
}

/** How a parent deletes what has left it. Each method rejects once its replica has stopped. */
export interface Deletion {
  /** The index that the parent has applied. */
  readonly index: number;
  checkpoint(): Promise<unknown>;
  /** Runs a step between two batches while no snapshot is pinned, and lets other work run afterwards. */
  step<T>(work: () => T | Promise<T>): Promise<T>;
}

/** What a machine on disk offers if its group can be split. */
export interface DiskForks {
  /** `DiskSplits`. The machine brings it, so that browsers do not load it. */
  readonly Steps: new (context: SplitContext, requests: CopyRequests) => DiskSteps;
  /** Whether the fork would have to do long work that is about to end by itself. */
  isBusy(split: Split): boolean;
  /** The disk space that a copy needs. Undefined: as much as the parent has. */
  bytesToCopy(split: Split): number | undefined;
  copy(split: Split, target: CopyTarget): ChildCopy;
  /** Makes a whole copy from a parent that does not run, in a child that is open on an empty folder. */
  fill(
    child: number,
    machine: StateMachine,
    held: AsyncIterable<Uint8Array>,
    checkpoint: CopyTarget['checkpoint'] | undefined,
  ): Promise<void>;
  /** Whether it may still have data of vShards that have left. */
  readonly hasLeftovers: boolean;
  /** Deletes the data of all splits so far. None of them may be held. */
  deleteLeftovers(deletion: Deletion): Promise<void>;
}

/** A copy on this node. `copying` and `ready` come before the fork, and also before the split has begun. */
export interface CopyReport {
  readonly group: number;
  readonly child: number;
  readonly step: 'copying' | 'ready' | 'founding';
  readonly copiedBytes: number;
  /** An estimate; 0 if it is unknown. */
  readonly totalBytes: number;
}

/** Why a split did not begin, or why its parent cannot delete what has left. */
export interface SplitFailure {
  readonly group: number;
  readonly error: FlotillaError;
}

/** What `SplitDriver` needs for groups on disk. */
export interface DiskSteps {
  copy(wanted: WantedCopy): Promise<CopyState>;
  reconcile(pass: Pass): void;
  copyReports(): CopyReport[];
  failedDeletions(): SplitFailure[];
  /** Whether this node has a copy for a child that waits for the fork. */
  hasCopy(child: number): boolean;
  /** On the parent's leader: resolves when the fork would make calls wait only briefly. */
  untilCopied(split: PendingSplit): Promise<void>;
  /** On the parent's leader: resolves when no running voter needs the held fork any more, or after a limit. */
  untilFounded(split: PendingSplit): Promise<void>;
  found(spec: GroupSpec, first: FirstSnapshot): Promise<void>;
}

/** Undefined for a machine in memory, and for one that cannot be split. */
export function diskForksOf(machine: StateMachine | undefined): DiskForks | undefined {
  const own = (each: object): DiskForks | undefined => (each as { diskForks?: DiskForks }).diskForks;
  return machine && (own(machine) ?? own(innerOf(machine)));
}

/** Until a cluster has databases, its groups have no files, and some members may keep none. */
export function copiesBeforeSplit(machine: StateMachine, { hasDatabases }: MetadataState): boolean {
  return diskForksOf(machine) !== undefined && (hasDatabases || machine.runningAhead === undefined);
}
