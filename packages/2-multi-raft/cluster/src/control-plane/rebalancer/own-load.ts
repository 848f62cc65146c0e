import { FILL, METADATA_GROUP, type NodeMemory, VSHARD_COUNT } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import type { DiskUsage, MachineFolders } from '@flotilla/storage';
import type { RaftLoop } from '../../host/raft-loop/raft-loop.js';
import { canFork } from '../../host/split/group-splits.js';
import type { ControlContext } from '../control/control-context.js';
import type { SteadyPresence } from '../progress/steady-presence.js';
import { copiesBeforeSplit } from '../split/disk-forks.js';
import type { CopyErrors } from './copy-errors.js';
import { KeyspaceTraffic } from './keyspace-traffic.js';
import type { GroupTotals, NodeLoad } from './node-load.js';

/** CPU use is measured over at least this long (ms). */
const WINDOW_MS = 10_000;
/** How long an answer waits for the measurement of the disk (ms). */
const DISK_WAIT_MS = 500;

/** The client traffic of this node since its start, for the rebalancer. */
export class ClientTraffic {
  /** Requests by vShard. A counter wraps at 2^32. */
  readonly requests: Uint32Array = new Uint32Array(VSHARD_COUNT);
  readonly keyspaces: KeyspaceTraffic = new KeyspaceTraffic();

  count(vshard: number): void {
    this.requests[vshard] = (this.requests[vshard] ?? 0) + 1;
  }
}

/** Options for an `OwnLoad`. */
export interface OwnLoadOptions extends ControlContext {
  readonly traffic: ClientTraffic;
  /** Undefined: the program did not say how to measure it. */
  readonly memory: () => NodeMemory | undefined;
  readonly machineFolders?: MachineFolders | undefined;
  readonly data: Pick<RaftLoop, 'logStats' | 'snapshotSizesOf'>;
  readonly copyErrors: CopyErrors;
  readonly presence: SteadyPresence;
  readonly health: () => Pick<NodeLoad, 'stopped' | 'writeMs' | 'freezes' | 'cannotWrite'>;
}

/** Measures the load of this node. */
export class OwnLoad {
  readonly #options: OwnLoadOptions;
  #measured: { readonly atMs: number; readonly busyMs: number };
  #cpu = 0;
  #disk: DiskUsage | undefined;
  #measuringDisk: Promise<void> | undefined;

  constructor(options: OwnLoadOptions) {
    const { runtime } = options;
    this.#options = options;
    this.#measured = { atMs: runtime.now(), busyMs: runtime.busyMs?.() ?? 0 };
  }

  /** Whether the figures of the disk may be out of date, since its measurement is slow. */
  get isMeasuring(): boolean {
    return this.#measuringDisk !== undefined;
  }

  /** Like `read`, but measures the disk first. If that is slow, the last figures are used. */
  async measure(): Promise<NodeLoad> {
    this.startMeasuring();
    if (this.#measuringDisk === undefined) return this.read();
    const measured = new AbortController();
    const patience = Promise.allSettled([delay(this.#options.runtime, DISK_WAIT_MS, measured.signal)]);
    await Promise.race([this.#measuringDisk, patience]);
    measured.abort();
    return this.read();
  }

  /** Starts a measurement of the disk, unless one runs. */
  startMeasuring(): void {
    // A disk that cannot be measured is not a reason to keep replicas away, or to withhold the rest of the load.
    this.#measuringDisk ??= this.#options.machineFolders
      ?.usage?.()
      .catch(() => undefined)
      .then((usage) => {
        this.#disk = usage;
        this.#measuringDisk = undefined;
      });
  }

  read(): NodeLoad {
    const { config, view, peers, groups, traffic, memory, copyErrors, presence, health } = this.#options;
    const { groupBytes, ...space } = this.#space();
    return {
      node: peers.nodeId,
      labels: config.label,
      hears: peers.connected().filter((node) => peers.isAlive(node)),
      cpu: this.#cpuShare(),
      groups: groups.loads().map((load) => this.#totals(load, groupBytes.get(load.group) ?? 0)),
      requests: [...traffic.requests],
      splitsOnDisk: [...groups.set.all()].some(({ machine }) => copiesBeforeSplit(machine, view.state)),
      memory: memory(),
      disk: this.#disk && { freeBytes: this.#disk.freeBytes, groupBytes },
      ...space,
      fileBytes: this.#disk?.groupBytes,
      copyErrors: copyErrors.recent(),
      unsteady: [...presence.unsteady().keys()],
      ...health(),
    };
  }

  diskBytes(): number {
    const { groupBytes, otherDiskBytes } = this.#space();
    return [...groupBytes.values()].reduce((sum, bytes) => sum + bytes, otherDiskBytes);
  }

  /** Adds snapshots and logs to the last measurement of the folders. */
  #space(): Pick<DiskUsage, 'groupBytes'> &
    Pick<NodeLoad, 'receivedBytes' | 'preparedBytes' | 'restoring'> & { readonly otherDiskBytes: number } {
    const { groups, data } = this.#options;
    const groupBytes = new Map<number, number>();
    const receivedBytes = new Map<number, number>();
    const preparedBytes = new Map<number, number>();
    const restoring: number[] = [];
    let logBytes = 0;
    for (const { id, delivery } of groups.set.all()) {
      const { stored, received, prepared } = data.snapshotSizesOf(id);
      if (received > 0) receivedBytes.set(id, received);
      if (prepared > 0) preparedBytes.set(id, prepared);
      if (delivery.isInstalling) restoring.push(id);
      if (id === METADATA_GROUP) continue;
      // A replica has a second copy of its state only for a while, and the placement rule leaves room for that.
      const stateBytes = Math.max(stored, received, this.#disk?.groupBytes.get(id) ?? 0);
      groupBytes.set(id, stateBytes + delivery.bytesSinceSnapshot);
      logBytes += delivery.bytesSinceSnapshot;
    }
    const otherDiskBytes = Math.max(0, data.logStats.diskBytes - logBytes);
    return { groupBytes, otherDiskBytes, receivedBytes, preparedBytes, restoring };
  }

  #totals(
    { group, readsTotal }: { readonly group: number; readonly readsTotal: number },
    diskBytes: number,
  ): GroupTotals {
    const { groups, view } = this.#options;
    const machine = groups.stateMachine(group);
    const writes = groups.status(group).appliedIndex;
    const { bytes = 0 } = machine;
    // Both halves of a split write their snapshots beside the old one.
    const lacksSpace = diskBytes > FILL.required * (this.#disk?.freeBytes ?? Infinity);
    // A copy on disk checks its own space, and reports what it lacks.
    const isShortOfMemory = machine.isShortOfMemory === true || (lacksSpace && !copiesBeforeSplit(machine, view.state));
    return {
      group,
      writes,
      reads: readsTotal,
      bytes,
      canFork: canFork(machine),
      isShortOfMemory,
    };
  }

  #cpuShare(): number {
    const { runtime } = this.#options;
    const now = { atMs: runtime.now(), busyMs: runtime.busyMs?.() ?? 0 };
    const { atMs, busyMs } = this.#measured;
    if (now.atMs - atMs < WINDOW_MS) return this.#cpu;
    this.#measured = now;
    this.#cpu = (now.busyMs - busyMs) / (now.atMs - atMs);
    return this.#cpu;
  }
}
