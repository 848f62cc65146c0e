import type { Group } from '../host/group/group.js';
import { idsIn } from './member-change.js';
import type { MemberFolders } from './member-folders.js';
import type { ReplicaList } from './replica-list.js';
import type { NodeParts } from './standalone-node.js';

/**
 * Lets a MultiRaft forget the folder of a node that is not connected, and not a member of any group here. Nothing that
 * the node has stored counts any more, so it may return with an empty folder and join groups again.
 */
export class FormerFolders {
  readonly #parts: NodeParts;
  readonly #folders: MemberFolders;
  readonly #replicas: ReplicaList;
  /** The end of each replica's log when it was opened. Until that is applied, its members may be former ones. */
  readonly #replayEnds = new WeakMap<Group, number>();

  constructor(parts: NodeParts, folders: MemberFolders, replicas: ReplicaList) {
    this.#parts = parts;
    this.#folders = folders;
    this.#replicas = replicas;
    const opened = (group: number): void => {
      const replica = parts.groups.set.get(group);
      if (replica !== undefined) this.#replayEnds.set(replica, replica.raw.lastIndex);
    };
    parts.groups.observe({
      groupAdded: opened,
      groupReopened: opened,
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
    if (former.length > 0 && this.#replicas.all.every(({ group }) => this.#hasReplayed(group)))
      watchSave(this.#folders.forget(former));
  }

  #isMember(node: number): boolean {
    for (const { confState, nodeId } of this.#parts.groups.set.all()) {
      const members = idsIn(confState);
      // A replica that was removed from its group no longer follows the members.
      if (members.includes(node) && members.includes(nodeId)) return true;
    }
    return false;
  }

  #hasReplayed(group: number): boolean {
    const replica = this.#parts.groups.set.get(group);
    if (replica === undefined) return false;
    return replica.appliedIndex >= Math.min(this.#replayEnds.get(replica) ?? Infinity, replica.raw.lastIndex);
  }
}
