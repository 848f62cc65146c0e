import { nothing, optional, varint } from '@flotilla/bytes/internal';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import type { TenantMember } from '../tenant-member.js';

const ASK_ROOM: RequestKind<undefined, number | undefined> = {
  id: RequestId.TenantRoom,
  name: 'ask for the free space beside tenants',
  question: nothing,
  answer: optional(varint),
};

const ASK_MS = 1_000;
/** With less free space than this on any replica's disk, no tenant grows. The log and the deletes need the rest. */
const RESERVE_BYTES = 64 * 1_048_576;
/** A member that writes nothing asks the others this rarely (ms). */
const IDLE_MS = 30_000;

/** Knows the free space of this member and the others. A change reaches all replicas, so it must fit on each. */
export class MemberRoom {
  readonly #member: TenantMember;
  /** By member, as last measured. */
  #freeBytes: ReadonlyMap<number, number> = new Map();
  /** What this member has logged since that measuring began. */
  #writtenBytes = 0;
  #measuredAt = -Infinity;

  constructor(member: TenantMember) {
    this.#member = member;
    (servicesOf(member.node) as MemberServices).serveRequests(ASK_ROOM, () => member.disk.freeBytes());
  }

  /** The least free space among the replicas of a group that answer. */
  freeBytes(group: number): number {
    const { members, learners } = this.#member.node.groupStatus(group);
    const least = Math.min(...[...members, ...learners].map((each) => this.#freeBytes.get(each) ?? Infinity));
    // Once in the log, and once in the file.
    return Math.max(0, least - 2 * this.#writtenBytes);
  }

  isFull(group: number): boolean {
    const isAnyLow = [...this.#freeBytes.values()].some((bytes) => bytes - 2 * this.#writtenBytes < RESERVE_BYTES);
    return isAnyLow && this.freeBytes(group) < RESERVE_BYTES;
  }

  logged(bytes: number): void {
    this.#writtenBytes += bytes;
  }

  /** Call it once a second. */
  async keepCurrent(): Promise<void> {
    const isLow = Math.min(...this.#freeBytes.values()) < 2 * RESERVE_BYTES;
    const isNew = this.#freeBytes.size !== 1 + (peersOf(this.#member.node)?.connected().length ?? 0);
    if (isLow || isNew || this.#writtenBytes > 0 || this.#member.runtime.now() >= this.#measuredAt + IDLE_MS)
      await this.measure();
  }

  async measure(): Promise<void> {
    const { node, disk, runtime } = this.#member;
    const peers = peersOf(node);
    const written = this.#writtenBytes;
    const ask = async (other: number): Promise<readonly [number, number]> => {
      const answer =
        other === node.nodeId ? disk.freeBytes() : peers?.call(other, ASK_ROOM, undefined, { timeoutMs: ASK_MS });
      return [other, (await answer) ?? Infinity];
    };
    const answers = await Promise.allSettled([node.nodeId, ...(peers?.connected() ?? [])].map(ask));
    this.#freeBytes = new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])));
    this.#writtenBytes = Math.max(0, this.#writtenBytes - written);
    this.#measuredAt = runtime.now();
  }
}
