import { flag, list, nothing, optional, struct, varint } from '@flotilla/bytes/internal';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import { leads } from '@flotilla/machine/internal';
import { CHUNK_LIMITS } from '../format/change-encoder.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import type { TenantMember } from '../tenant-member.js';

/** What a large change may still write on each of some members. */
export interface Claim {
  readonly members: readonly number[];
  bytes: number;
  /** False while its leader looks whether it fits. */
  isGranted: boolean;
}

interface MemberSpace {
  /** Undefined if the member may not measure its disk. */
  readonly freeBytes: number | undefined;
  /** Those of the large changes that it leads. */
  readonly claims: readonly Claim[];
}

const ASK_SPACE: RequestKind<undefined, MemberSpace> = {
  id: RequestId.TenantFreeSpace,
  name: 'ask for the free space beside tenants',
  question: nothing,
  answer: struct<MemberSpace>({
    freeBytes: optional(varint),
    claims: list(struct<Claim>({ members: list(varint), bytes: varint, isGranted: flag })),
  }),
};

const ASK_MS = 1_000;
/**
 * With less free space than this on any replica's disk, no tenant grows. Even a short log may add four segments of
 * 16 MiB, and the deletes need the rest.
 */
export const RESERVE_BYTES: number = 128 * 1_048_576;
/** With less than this, something else has filled a disk. */
const EXHAUSTED_BYTES = 8 * 1_048_576;
/** What a transfer leaves for the log: two segments. */
const LOG_SPACE_BYTES = 32 * 1_048_576;
/** The status warns while there is still this many times the space that a transfer needs. */
const WARNING_MARGIN = 1.25;
/** A member that writes nothing asks the others this rarely (ms). */
const IDLE_MS = 30_000;

/** Knows the free space of this member and the others. A change reaches all replicas, so it must fit on each. */
export class FreeSpace {
  /** Those of the large changes that this member leads, and has not committed yet. */
  readonly claims: Set<Claim> = new Set();
  readonly #member: TenantMember;
  /** By member, as last measured. */
  #freeBytes: ReadonlyMap<number, number> = new Map();
  /** What this member has logged since that measuring began. */
  #writtenBytes = 0;
  /** Measured each second, since a call is refused by it without another look. */
  #ownFreeBytes = Infinity;
  #measuredAt = -Infinity;

  constructor(member: TenantMember) {
    this.#member = member;
    (servicesOf(member.node) as MemberServices).serveRequests(ASK_SPACE, () => this.#ownSpace());
  }

  /**
   * By how many pages a run may let a tenant grow. A leader holds them three times, so more would be refused anyway,
   * but perhaps only after its WAL has filled the disk.
   */
  get growthPagesMax(): number {
    return Math.floor(Math.max(this.#ownFreeBytes, RESERVE_BYTES / 2) / 3 / PAGE_BYTES);
  }

  /** A leader holds an upload four times: as it came, rewritten, staged, and in its tenant. */
  get uploadBytesMax(): number {
    return Math.floor(this.#ownFreeBytes / 4);
  }

  /** The private copies for queries may take this much together. */
  get copyBytesMax(): number {
    return (this.#ownFreeBytes - RESERVE_BYTES) / 4;
  }

  /** Whether each of these members has space for its share of the claims. */
  fits(members: readonly number[], claims: readonly Claim[]): boolean {
    return members.every((member) => {
      const bytes = claims.reduce((sum, claim) => sum + (claim.members.includes(member) ? claim.bytes : 0), 0);
      return bytes <= this.leastFreeBytes([member]);
    });
  }

  /** Whether only the reserve is left on this member's own disk. */
  get isLow(): boolean {
    return this.#ownFreeBytes < RESERVE_BYTES;
  }

  /**
   * The largest group of this member, if a snapshot of all its tenants would soon not fit beside them. A receiver holds
   * them twice more: as the snapshot, and as the files that it restores.
   */
  get tightGroup(): TenantsReport['tightGroup'] {
    const [largest] = this.#member.replicas.all().toSorted((a, b) => b.directory.pages - a.directory.pages);
    if (largest === undefined) return undefined;
    const twiceBytes = 2 * largest.directory.pages * PAGE_BYTES;
    const neededBytes = twiceBytes + Math.min(twiceBytes, LOG_SPACE_BYTES);
    const freeBytes = this.#ownFreeBytes;
    if (WARNING_MARGIN * neededBytes <= freeBytes) return undefined;
    // A replica that is just being opened or dropped has no status.
    const status = this.#member.node.groupStatuses().find(({ group }) => group === largest.group);
    return (status?.members.length ?? 0) < 2 ? undefined : { group: largest.group, neededBytes, freeBytes };
  }

  /** Whether this member's own disk is full. */
  get isExhausted(): boolean {
    return this.#ownFreeBytes < EXHAUSTED_BYTES;
  }

  /** The members on which a change must fit. A minority with full disks is left out, as if it were down. */
  holdersOf(group: number): number[] {
    const { node } = this.#member;
    const { members, learners } = node.groupStatus(group);
    const counts = (id: number): boolean =>
      id === node.nodeId || (this.#freeBytes.get(id) ?? Infinity) >= EXHAUSTED_BYTES;
    const working = members.filter((id) => this.#freeBytes.has(id) && counts(id));
    const all = [...members, ...learners];
    return 2 * working.length > members.length ? all.filter(counts) : all;
  }

  /** The least free space among those of the members that answer. */
  leastFreeBytes(members: readonly number[]): number {
    const least = Math.min(...members.map((each) => this.#freeBytes.get(each) ?? Infinity));
    // Once in the log, and once in the file.
    return Math.max(0, least - 2 * this.#writtenBytes);
  }

  isFull(group: number): boolean {
    const isAnyLow = [...this.#freeBytes.values()].some((bytes) => bytes - 2 * this.#writtenBytes < RESERVE_BYTES);
    return isAnyLow && this.leastFreeBytes(this.holdersOf(group)) < RESERVE_BYTES;
  }

  /**
   * A tenant cannot even read before it has its migrations, and a delete may have to add pages. So both may use half of
   * the reserve, and all the space of a minority.
   */
  mayUseReserve(group: number): boolean {
    const { members } = this.#member.node.groupStatus(group);
    const hasSpace = (id: number): boolean => this.leastFreeBytes([id]) >= RESERVE_BYTES / 2;
    const answering = members.filter((id) => this.#freeBytes.has(id));
    return answering.every(hasSpace) || 2 * answering.filter(hasSpace).length > members.length;
  }

  logged(bytes: number): void {
    this.#writtenBytes += bytes;
  }

  /** Call it once a second. */
  async keepCurrent(): Promise<void> {
    this.#ownFreeBytes = (await this.#member.disk.freeBytes()) ?? Infinity;
    for (const replica of this.#member.replicas.all()) replica.wantsShortLog = this.#ownFreeBytes < 2 * RESERVE_BYTES;
    const isLow = Math.min(...this.#freeBytes.values()) < 2 * RESERVE_BYTES;
    const isNew = this.#freeBytes.size !== 1 + (peersOf(this.#member.node)?.connected().length ?? 0);
    if (isLow || isNew || this.#writtenBytes > 0 || this.#member.runtime.now() >= this.#measuredAt + IDLE_MS)
      await this.measure();
  }

  /** Resolves to the claims of all members that answer. Never rejects. */
  async measure(): Promise<Claim[]> {
    const { node, runtime } = this.#member;
    const peers = peersOf(node);
    const written = this.#writtenBytes;
    const ask = async (member: number): Promise<MemberSpace & { readonly member: number }> => {
      const isOwn = peers === undefined || member === node.nodeId;
      const space = await (isOwn ? this.#ownSpace() : peers.call(member, ASK_SPACE, undefined, { timeoutMs: ASK_MS }));
      return { ...space, member };
    };
    const answers = await Promise.allSettled([node.nodeId, ...(peers?.connected() ?? [])].map(ask));
    const spaces = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    this.#freeBytes = new Map(spaces.map(({ member, freeBytes = Infinity }) => [member, freeBytes]));
    this.#writtenBytes = Math.max(0, this.#writtenBytes - written);
    this.#measuredAt = runtime.now();
    return spaces.flatMap(({ claims }) => claims);
  }

  async #ownSpace(): Promise<MemberSpace> {
    const { node, disk, replicas } = this.#member;
    const claims = Array.from(this.claims, (claim) => ({ ...claim }));
    for (const { group, large } of replicas.all()) {
      for (const { ends, progress } of large.all) {
        if (progress === undefined || !leads(node, group)) continue;
        const bytes = (ends.length - progress.done) * CHUNK_LIMITS.pages * PAGE_BYTES;
        claims.push({ members: this.holdersOf(group), bytes, isGranted: true });
      }
    }
    return { claims, freeBytes: await disk.freeBytes() };
  }
}
