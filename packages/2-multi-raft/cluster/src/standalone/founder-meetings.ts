import type { Runtime } from '@flotilla/runtime';
import type { Group } from '../host/group/group.js';
import type { MemberFolders } from './member-folders.js';

/** Founders that start together have met by then (ms). */
const REPORT_AFTER_MS = 5_000;

/**
 * Keeps empty folders from founding a group while another founder is silent. That one may hold the group, and the
 * others may have lost their disks. A founder that knows their former folders refuses them. So a group elects its first
 * leader only with votes of nodes that have met all founders.
 */
export class FounderMeetings {
  readonly #runtime: Runtime;
  readonly #folders: MemberFolders | undefined;
  /** The nodes that this process has met. Its folder remembers those of earlier starts. */
  readonly #met = new Set<number>();
  readonly #isSingleGroup: boolean;
  /** When the operator hears why a replica waits. */
  readonly #reportAtMs = new WeakMap<Group, number>();

  constructor(runtime: Runtime, folders: MemberFolders | undefined, isSingleGroup: boolean) {
    this.#isSingleGroup = isSingleGroup;
    this.#runtime = runtime;
    this.#folders = folders;
  }

  connected(node: number): void {
    this.#met.add(node);
  }

  mayVote(replica: Group | undefined): boolean {
    const reason = replica && this.#waitsFor(replica);
    if (replica === undefined || reason === undefined) return true;
    const nowMs = this.#runtime.now();
    const reportAtMs = this.#reportAtMs.get(replica) ?? nowMs + REPORT_AFTER_MS;
    this.#reportAtMs.set(replica, nowMs < reportAtMs ? reportAtMs : Infinity);
    if (nowMs >= reportAtMs) console.warn(`flotilla: ${reason}`);
    return false;
  }

  /** Why the replica does not vote; undefined if it does. */
  #waitsFor(replica: Group): string | undefined {
    // The first entries add the founders. Any further one is from a leader.
    if (replica.founders === undefined || replica.raw.lastIndex > replica.founders.length) return undefined;
    const hasMet = (node: number): boolean =>
      node === replica.nodeId || this.#met.has(node) || this.#folders?.known.has(node) === true;
    const missing = replica.founders.filter((node) => !hasMet(node));
    if (missing.length === 0) return undefined;
    const [group, shorterList] = this.#isSingleGroup
      ? ['the group', 'begin again with a shorter list and empty folders']
      : [`group ${replica.id}`, 'call removeGroup for it, and add a group with a shorter list'];
    return (
      `member ${replica.nodeId} has never met member ${missing.join(', ')}, which may hold ${group} already. ` +
      'A new group begins only when all its founders have met, so start them all. ' +
      `Only if ${group} has never had a leader, you may ${shorterList}`
    );
  }
}
