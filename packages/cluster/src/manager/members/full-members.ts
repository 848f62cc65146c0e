import type { Peers } from '../control/peers.js';
import type { GroupHost } from '../placement/group-host.js';
import { QUOTA_REPORT, QUOTA_REPORT_LEVEL, type QuotaReport } from './quota-report.js';

/** A member whose data takes as much memory as it may. */
export interface FullMember extends QuotaReport {
  readonly node: number;
}

/**
 * Tracks the members that are out of memory, so that a leader does not overfill a follower. Each member reports its own
 * state on every new connection. A report is valid only while that connection lasts.
 */
export class FullMembers {
  readonly #groups: GroupHost;
  readonly #peers: Peers;
  readonly #full = new Map<number, QuotaReport>();
  #own: QuotaReport | undefined;

  constructor(groups: GroupHost, peers: Peers) {
    this.#groups = groups;
    this.#peers = peers;
  }

  /** This node is out of memory, or has room again (undefined). Only changes are sent. */
  report(own: QuotaReport | undefined): void {
    const isTold = (own === undefined) === (this.#own === undefined);
    this.#own = own;
    if (!isTold) for (const node of this.#informed()) this.#tell(node);
  }

  /** A member connected. Its earlier report is void, and it may have missed this node's. */
  connected(node: number): void {
    this.#full.delete(node);
    if (this.#own !== undefined && this.#informed().includes(node)) this.#tell(node);
  }

  /** Another member says that it has no room, or has room again. */
  heard(node: number, report: QuotaReport | undefined): void {
    if (report === undefined) this.#full.delete(node);
    else this.#full.set(node, report);
  }

  /** Whether a member has said that it has no room. */
  has(node: number): boolean {
    return this.#full.has(node);
  }

  /** A connected voter of the group that has no room. */
  voterOf(group: number): FullMember | undefined {
    if (this.#full.size === 0 || !this.#groups.hasGroup(group)) return undefined;
    const connected = this.#informed();
    for (const node of this.#groups.status(group).members) {
      const report = this.#full.get(node);
      if (report !== undefined && connected.includes(node)) return { node, ...report };
    }
    return undefined;
  }

  /** Connected members that understand the report. */
  #informed(): readonly number[] {
    const isInformed = (node: number): boolean => (this.#peers.understoodLevelOf(node) ?? 0) >= QUOTA_REPORT_LEVEL;
    return this.#peers.connected().filter(isInformed);
  }

  #tell(node: number): void {
    // A lost report is sent again at the next connection.
    this.#peers.call(node, QUOTA_REPORT, this.#own).catch(() => undefined);
  }
}
