import { FlotillaError } from '@flotilla/errors';
import type { GroupPlacement } from '../routing-table/routing-table.js';

/** How much of one quota on memory a node uses, in bytes. */
export interface QuotaUse {
  readonly quota: string;
  readonly used: number;
  readonly limit: number;
}

/** The quota that stands for a node's disk: what the node uses, of that and the free space together. */
export const DISK_QUOTA = 'disk';

/** The bytes that one replica counts against a quota, by the name of the quota. */
export type Footprint = ReadonlyMap<string, number>;

/** The memory of a node. A node without quotas has room for everything. */
export interface NodeMemory {
  readonly quotas: readonly QuotaUse[];
  /** The replicas that it holds now, by group. */
  readonly replicas: ReadonlyMap<number, Footprint>;
}

/**
 * Shares of a node's fullest quota. The gaps between them are room for growth. They also keep replicas from moving back
 * and forth: no move fills a node so far that another move would undo it.
 */
export const FILL = {
  /** Moves that only even out counts or load fill a node up to here. */
  optional: 0.6,
  /** Above this, replicas leave if that keeps their groups as well spread. */
  high: 0.7,
  /** All other moves fill a node up to here. */
  required: 0.8,
  /** Above this, replicas leave even into a shared failure domain: a full voter stops writes. */
  critical: 0.9,
} as const;

/** A replica that does not fit. `used` includes it. */
export interface Shortage extends QuotaUse {
  readonly node: number;
  readonly group: number;
}

const NO_QUOTA: QuotaUse = { quota: '', used: 0, limit: Infinity };

/** The memory that each node will use once the moves in flight, and those planned so far, are done. */
export class MemoryLedger {
  readonly #nodes: ReadonlyMap<number, NodeMemory>;
  /** The largest replica of each group. */
  readonly #sizes = new Map<number, Map<string, number>>();
  /** By node and quota: bytes that will arrive, and bytes that will leave. */
  readonly #arriving = new Map<number, Map<string, number>>();
  readonly #leaving = new Map<number, Map<string, number>>();
  /** By node: the disk space of the largest replica that it holds or gets. */
  readonly #largest = new Map<number, number>();

  constructor(nodes: ReadonlyMap<number, NodeMemory>, targets: ReadonlyMap<number, GroupPlacement>) {
    this.#nodes = nodes;
    for (const [node, { replicas }] of nodes) {
      for (const [group, footprint] of replicas) {
        const size = rowOf(this.#sizes, group);
        for (const [quota, bytes] of footprint) size.set(quota, Math.max(bytes, size.get(quota) ?? 0));
        // A replica counts as leaving until the loop below finds it in a target.
        for (const [quota, bytes] of footprint) add(rowOf(this.#leaving, node), quota, bytes);
      }
    }
    for (const { group, voters, learners } of targets.values()) {
      for (const node of [...voters, ...learners]) this.enter(node, group);
    }
  }

  /** Records that the node will hold the group. */
  enter(node: number, group: number): void {
    this.#account(node, group, 1);
    this.#largest.set(node, Math.max(this.#largest.get(node) ?? 0, this.sizeOf(group, DISK_QUOTA)));
  }

  leave(node: number, group: number): void {
    this.#account(node, group, -1);
  }

  #account(node: number, group: number, sign: 1 | -1): void {
    for (const [quota, size] of this.#sizes.get(group) ?? []) {
      const held = this.#held(node, group, quota);
      add(rowOf(this.#arriving, node), quota, sign * (size - held));
      add(rowOf(this.#leaving, node), quota, -sign * held);
    }
  }

  #held(node: number, group: number, quota: string): number {
    return this.#nodes.get(node)?.replicas.get(group)?.get(quota) ?? 0;
  }

  /** The bytes of a group: against one quota, or the most against any. */
  sizeOf(group: number, quota?: string): number {
    const size = this.#sizes.get(group);
    return quota === undefined ? Math.max(0, ...(size?.values() ?? [])) : (size?.get(quota) ?? 0);
  }

  /** The fullest quota of a node after all moves. */
  atRest(node: number): QuotaUse {
    return this.#fullest(node, (quota) => -(this.#leaving.get(node)?.get(quota) ?? 0));
  }

  /** Whether a node stays within the limit for optional moves if it takes all these groups. */
  hasRoomFor(node: number, groups: readonly number[]): boolean {
    const added = (quota: string): number => groups.reduce((sum, group) => sum + this.sizeOf(group, quota), 0);
    return shareOf(this.#fullest(node, added)) <= FILL.optional;
  }

  /**
   * The fullest quota of a node that takes one more group. Leaving replicas still count, since they may leave last.
   *
   * A snapshot is written beside the state that it replaces. If the disk would lose the room for a second copy of the
   * largest replica, the result includes that copy, and so is above the limit.
   *
   * @param copying Other groups that the node receives at the same time. A machine on disk is there twice meanwhile
   */
  withGroup(node: number, group: number, copying: Iterable<number> = []): QuotaUse {
    const added = (quota: string): number => this.sizeOf(group, quota) - this.#held(node, group, quota);
    const use = this.#fullest(node, added);
    const together = [group, ...copying].reduce((sum, each) => sum + this.sizeOf(each, DISK_QUOTA), 0);
    const largest = this.#largest.get(node) ?? 0;
    // Keeping small groups away gives no room back to a node that lacks it already.
    const hasRoom = shareOf(this.#fullest(node, (quota) => (quota === DISK_QUOTA ? largest : 0))) <= 1;
    const spare = Math.max(hasRoom ? largest : 0, together);
    const peak = this.#fullest(node, (quota) => added(quota) + (quota === DISK_QUOTA ? spare : 0));
    return shareOf(peak) > 1 ? peak : use;
  }

  #fullest(node: number, extra: (quota: string) => number): QuotaUse {
    let fullest = NO_QUOTA;
    for (const { quota, used, limit } of this.#nodes.get(node)?.quotas ?? []) {
      const use = { quota, limit, used: used + (this.#arriving.get(node)?.get(quota) ?? 0) + extra(quota) };
      if (shareOf(use) > shareOf(fullest)) fullest = use;
    }
    return fullest;
  }
}

export function shareOf({ used, limit }: QuotaUse): number {
  return used / Math.max(1, limit);
}

/** Whether a node should give replicas away. */
export function isShortOfMemory(quotas: readonly QuotaUse[]): boolean {
  return quotas.some((use) => shareOf(use) > FILL.high);
}

/** Formats a use, such as `3.0 MiB of 4.0 MiB (quota data)`. */
export function useText({ quota, used, limit }: QuotaUse): string {
  return `${bytesText(used)} of ${bytesText(limit)} (quota ${quota})`;
}

/** @param fill The share of a quota that the move may use */
export function shortageText(shortage: Shortage, fill: number = FILL.required): string {
  const { node, group } = shortage;
  return (
    `node ${node} has no space for group ${group}: it would use ${useText(shortage)}, ` +
    `and moves ${fill < FILL.required ? 'for balance ' : ''}fill a node to ${fill * 100} % at most`
  );
}

/** The error for an operation whose replicas do not fit. `refused` reads like `node 3 cannot be removed`. */
export function noRoom(refused: string, shortage: Shortage): FlotillaError<'QuotaExceeded'> {
  const { quota, used, limit, node } = shortage;
  return new FlotillaError('QuotaExceeded', {
    message: `${refused}: ${shortageText(shortage)}. Add servers or ${quota === DISK_QUOTA ? 'disk space' : 'memory, or delete keys'}`,
    details: { quota, used, limit, node },
  });
}

function bytesText(bytes: number): string {
  return bytes < 1_048_576 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 1_048_576).toFixed(1)} MiB`;
}

function rowOf(rows: Map<number, Map<string, number>>, key: number): Map<string, number> {
  let row = rows.get(key);
  if (row === undefined) rows.set(key, (row = new Map<string, number>()));
  return row;
}

function add(row: Map<string, number>, quota: string, bytes: number): void {
  row.set(quota, (row.get(quota) ?? 0) + bytes);
}
