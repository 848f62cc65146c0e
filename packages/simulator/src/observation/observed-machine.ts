import type { LogBatch } from '@flotilla/storage';
import type { DiskImage } from './disk-image.js';
import type { NodeEnd, NodeFigures } from './observation.js';
import type { ObservedReplica } from './observed-replica.js';

/** The observed state of one machine, its disk and its processes. */
export class ObservedMachine {
  readonly name: string;
  /** The number of the current or last process on this machine. 0 before the first start. */
  life = 0;
  isUp = false;
  /** How the last process ended, if one has. */
  ended: NodeEnd | undefined = undefined;
  /** The id of the node in its cluster, or 0 if none was observed. */
  nodeId = 0;
  /** Replicas that are open in this life, by group. */
  readonly replicas: Map<number, ObservedReplica> = new Map();
  /** The durable contents of its disk, by group. */
  readonly disk: Map<number, DiskImage> = new Map();
  /** Batches handed to the log in this life that are not known to be durable, in order. */
  inFlight: LogBatch[] = [];
  /** The durable contents and the in-flight batches just before the last recovery. */
  diskBefore: ReadonlyMap<number, DiskImage> = new Map();
  inFlightBefore: readonly LogBatch[] = [];
  /** The last polled status of the current process. */
  figures: NodeFigures | undefined = undefined;

  constructor(name: string) {
    this.name = name;
  }
}
