import { clockDrift, clockJump, clockStrobe, wallClockJump } from './clocks.js';
import { bitFlip, garbledWrite, misdirectedWrite, staleSector } from './disk/corruption.js';
import { failingOpen, failingRead, failingSync, failingWrite, fullDisk, shortWrite } from './disk/failing-calls.js';
import { hangingSync, slowDisk } from './disk/slow-calls.js';
import type { Fault } from './fault.js';
import {
  calledOffRemoval,
  join,
  rebalance,
  remove,
  removeLeader,
  replace,
  shortVisit,
  transfer,
} from './membership/changes.js';
import { crashInSplit, migrate, split } from './membership/splits.js';
import { clog, swizzleClog } from './network/clogs.js';
import { constantDelay, exponentialDelays, heavyTailedDelays, lowBandwidth, uniformDelays } from './network/delays.js';
import { breakingConnections, connectionReset, loss, reorderingReset } from './network/losses.js';
import {
  bridge,
  deafNode,
  isolation,
  majorityRing,
  muteNode,
  oneWayCut,
  partialPartition,
  symmetricPartition,
} from './network/partitions.js';
import { connectionFlood, foreignPeer, garbageFrames } from './overload.js';
import { crashAtDiskCall, crashDuringStart, tornWrite } from './process/crash-at-disk-call.js';
import { halfOpen, kill, killAll, pause, powerCut, powerCutAll, suspend } from './process/kills-and-pauses.js';
import { allDisksMissing, diskMissing, lostDiskStartsFirst, wipe } from './process/missing-disks.js';
import { earlierRelease, restart, rollingRestart } from './process/restarts.js';
import { heldBackFollower, snapshotNow } from './snapshots.js';

/** All kinds of fault, in a fixed order. New ones go to the end of their family. */
export const FAULTS: readonly Fault[] = [
  symmetricPartition,
  oneWayCut,
  deafNode,
  muteNode,
  bridge,
  majorityRing,
  partialPartition,
  isolation,
  constantDelay,
  uniformDelays,
  exponentialDelays,
  heavyTailedDelays,
  lowBandwidth,
  loss,
  breakingConnections,
  connectionReset,
  reorderingReset,
  clog,
  swizzleClog,
  failingWrite,
  shortWrite,
  failingSync,
  failingOpen,
  failingRead,
  slowDisk,
  hangingSync,
  fullDisk,
  tornWrite,
  bitFlip,
  staleSector,
  misdirectedWrite,
  garbledWrite,
  clockDrift,
  clockJump,
  wallClockJump,
  clockStrobe,
  suspend,
  pause,
  kill,
  powerCut,
  halfOpen,
  killAll,
  powerCutAll,
  restart,
  rollingRestart,
  crashDuringStart,
  crashAtDiskCall,
  wipe,
  lostDiskStartsFirst,
  diskMissing,
  allDisksMissing,
  earlierRelease,
  join,
  remove,
  removeLeader,
  replace,
  transfer,
  shortVisit,
  calledOffRemoval,
  rebalance,
  split,
  migrate,
  crashInSplit,
  heldBackFollower,
  snapshotNow,
  garbageFrames,
  connectionFlood,
  foreignPeer,
];

/** @throws {RangeError} for an unknown kind */
export function faultOf(kind: string): Fault {
  const fault = FAULTS.find((each) => each.kind === kind);
  if (fault === undefined)
    throw new RangeError(`there is no fault ${kind}; there are ${FAULTS.map((each) => each.kind).join(', ')}`);
  return fault;
}
