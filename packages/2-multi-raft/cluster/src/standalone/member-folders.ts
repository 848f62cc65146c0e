import type { FlotillaError } from '@flotilla/errors';
import { unknownIncarnation, wrongCluster } from '../host/errors.js';

/** Random ids of folders, 16 hexadecimal digits each, by member. */
type FolderIds = ReadonlyMap<number, string>;

/** A hello has 4 KiB, and a folder takes up to 16 bytes of it. */
const FOLDERS_IN_HELLO_MAX = 200;

/**
 * Remembers the folder that each member had when it first connected. A member with another folder has forgotten its
 * votes and what it acknowledged (thesis, section 3.8), or brings the log of another group, so it is refused.
 */
export class MemberFolders {
  readonly #id: number;
  readonly #known: Map<number, string>;
  readonly #save: (known: FolderIds) => Promise<void>;

  /** @param known Includes this member */
  constructor(id: number, known: FolderIds, save: (known: FolderIds) => Promise<void>) {
    this.#id = id;
    this.#known = new Map(known);
    this.#save = save;
  }

  get known(): FolderIds {
    return this.#known;
  }

  /** This member's own folder, and the latest others. A member whose folder is left out is refused all the same. */
  get forHello(): FolderIds {
    const all = [...this.#known];
    return new Map(all.filter(([member], at) => member === this.#id || at >= all.length - FOLDERS_IN_HELLO_MAX));
  }

  /**
   * Compares the folder ids in a member's hello with the known ones.
   *
   * @param isSingleGroup Chooses the advice for a RaftNode or for a MultiRaft
   * @returns the save of a folder that is seen for the first time
   * @throws WrongCluster if each knows another folder of the other; UnknownIncarnation, which names the member whose
   * folder was replaced: it may be this one
   */
  check(peer: number, theirs: FolderIds, isSingleGroup: boolean): Promise<void> | undefined {
    const differs = (member: number): boolean =>
      this.#known.has(member) && theirs.has(member) && this.#known.get(member) !== theirs.get(member);
    if (differs(peer) && differs(this.#id)) {
      throw wrongCluster(
        { ours: this.#known.get(this.#id) ?? '', theirs: theirs.get(peer) ?? '' },
        `the folders of members ${this.#id} and ${peer} belong to different groups. Check their folders and addresses`,
      );
    }
    if (differs(peer)) throw replaced(peer, this.#id, isSingleGroup);
    if (differs(this.#id)) throw replaced(this.#id, peer, isSingleGroup);
    return this.remember(peer, theirs);
  }

  /** @returns the save of the peer's folder, if it was not known */
  remember(peer: number, theirs: FolderIds): Promise<void> | undefined {
    const folder = theirs.get(peer);
    if (folder === undefined || this.#known.has(peer)) return undefined;
    return this.#save(this.#known.set(peer, folder));
  }

  forget(members: readonly number[]): Promise<void> {
    for (const member of members) this.#known.delete(member);
    return this.#save(this.#known);
  }
}

function replaced(member: number, witness: number, isSingleGroup: boolean): FlotillaError<'UnknownIncarnation'> {
  const advice = isSingleGroup
    ? ` and join: true, and call replaceMember(${member}, newId, address) on a member`
    : `. Then call joinGroup on it for each group, and changeMembers with { addVoter: newId } and { remove: ${member} } on that group's leader. ` +
      `If member ${member} was removed from all groups already, call removeGroup on member ${witness} for the groups that ${witness} has left`;
  return unknownIncarnation(
    member,
    `member ${member} has another folder than member ${witness} knows of it. Without its log and its votes it could ` +
      `lose acknowledged commands, so it takes no part. Start it with its former folder, or with an empty folder under a new id${advice}`,
  );
}
