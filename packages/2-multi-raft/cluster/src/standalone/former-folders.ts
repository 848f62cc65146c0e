import type { Group } from '../host/group/group.js';
import { idsIn } from './member-change.js';
import type { MemberFolders } from './member-folders.js';
import type { ReplicaList } from './replica-list.js';
import type { NodeParts } from './node-parts.js';

/**
 * Lets a MultiRaft forget the folder of a node that is not connected, and not a member of any group here. Nothing that
 * the node has stored counts any more, so it may return with an empty folder and join groups again.
 */
export class FormerFolders {
  readonly #parts: NodeParts;
  readonly #folders: MemberFolders;
  readonly #replicas: ReplicaList;
  /** For each absent node, a group that had it as a member. That spares a search at each change of members. */
  readonly #lastGroups = new Map<number, number>();

  constructor(parts: NodeParts, folders: MemberFolders, replicas: ReplicaList) {
    this.#parts = parts;
    this.#folders = folders;
    this.#replicas = replicas;
    parts.groups.observe({
      confChangeApplied: ({ before, after }) => {
        // Outside of the loop's turn, in which the change does not count as applied yet.
        if (idsIn(after).length < idsIn(before).length) void Promise.resolve().then(() => this.forget());
      },
    });
  }

  /** A node's folder may have been forgotten between its hello and its connection. */
  connected(node: number): void {
    const theirs = this.#parts.links.helloOf(node)?.folders;
    const save = theirs && this.#folders.remember(node, theirs);
    if (save !== undefined) this.#parts.watchSave(save);
  }

  forget(): void {
    const { links, groups, stopping, watchSave } = this.#parts;
    if (stopping.aborted) return;
    const absent = [...this.#folders.known.keys()].filter((node) => node !== groups.nodeId && !links.isConnected(node));
    const former = absent.filter((node) => !this.#isMember(node));
    if (former.length > 0 && this.#replicas.all.every(({ group }) => groups.set.get(group)?.isReplaying === false))
      watchSave(this.#folders.forget(former));
  }

  #isMember(node: number): boolean {
    const { set } = this.#parts.groups;
    const hasNode = (replica: Group | undefined): boolean => {
      const members = replica === undefined ? [] : idsIn(replica.confState);
      // A replica that was removed from its group no longer follows the members.
      return members.includes(node) && members.includes(this.#parts.groups.nodeId);
    };
    if (hasNode(set.get(this.#lastGroups.get(node) ?? -1))) return true;
    const last = [...set.all()].findLast(hasNode);
    if (last === undefined) this.#lastGroups.delete(node);
    else this.#lastGroups.set(node, last.id);
    return last !== undefined;
  }
}
