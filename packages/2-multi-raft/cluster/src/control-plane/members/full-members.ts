import { nothing, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { Peers } from '../control/peers.js';

/** A memory quota that is exceeded. */
export interface QuotaReport {
  /** The name of the quota, for messages. */
  readonly quota: string;
  readonly used: number;
  readonly limit: number;
}

const NAME_BYTES_MAX = 64;

/** Tells other members that the sender is out of memory. Undefined: it has room again. */
export const QUOTA_REPORT: RequestKind<QuotaReport | undefined, undefined> = {
  id: RequestId.QuotaReport,
  name: 'report of a quota',
  question: optional(struct({ quota: utf8(NAME_BYTES_MAX), used: varint, limit: varint })),
  answer: nothing,
};

/** A member that has exceeded a memory quota. */
export interface FullMember extends QuotaReport {
  readonly node: number;
}

/**
 * Tracks the members that are out of memory, so that a leader does not overfill a follower. Each member reports its own
 * state on every new connection. A report is valid only while that connection lasts.
 */
export class FullMembers {
  readonly #groups: HostedGroups;
  readonly #peers: Peers;
  readonly #full = new Map<number, QuotaReport>();
  #own: QuotaReport | undefined;

  constructor(groups: HostedGroups, peers: Peers) {
    this.#groups = groups;
    this.#peers = peers;
  }

  /** This node is out of memory, or has room again (undefined). Only changes are sent. */
  report(own: QuotaReport | undefined): void {
    const isUnchanged = (own === undefined) === (this.#own === undefined);
    this.#own = own;
    if (!isUnchanged) for (const node of this.#peers.connected()) this.#sendReport(node);
  }

  /** A member connected. Its earlier report is void, and it may have missed this node's. */
  connected(node: number): void {
    this.#full.delete(node);
    if (this.#own !== undefined && this.#peers.connected().includes(node)) this.#sendReport(node);
  }

  /** Records the report of another member. */
  received(node: number, report: QuotaReport | undefined): void {
    if (report === undefined) this.#full.delete(node);
    else this.#full.set(node, report);
  }

  /** Whether a member has reported that it is out of memory. */
  has(node: number): boolean {
    return this.#full.has(node);
  }

  /** A connected voter of the group that is out of memory. */
  voterOf(group: number): FullMember | undefined {
    if (this.#full.size === 0 || !this.#groups.hasGroup(group)) return undefined;
    const connected = this.#peers.connected();
    for (const node of this.#groups.status(group).members) {
      const report = this.#full.get(node);
      if (report !== undefined && connected.includes(node)) return { node, ...report };
    }
    return undefined;
  }

  #sendReport(node: number): void {
    // A lost report is sent again at the next connection.
    this.#peers.call(node, QUOTA_REPORT, this.#own).catch(() => undefined);
  }
}
