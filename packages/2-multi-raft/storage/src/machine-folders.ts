/** The folders of the state machines that keep their state on disk: one for each replica of a node. */
export interface MachineFolders {
  /** Makes the folder of a group durably, unless it exists, and resolves to its path. */
  open(group: number): Promise<string>;
  /** Removes the folder of a group durably, with all that is in it. Does nothing if there is none. */
  remove(group: number): Promise<void>;
  /**
   * Gives the folder of a group another name, durably, under which it is neither listed nor used again. Resolves to the
   * new path; to undefined if there was no folder, or an empty one, which is removed. Optional: without it, a folder
   * that may not be the replica's own stays, and the group gets no new replica here while it has another one's state.
   */
  setAside?(group: number): Promise<string | undefined>;
  /**
   * Notes durably that the folder of a group is about to be removed. If a stop comes first, `setAside` finishes the
   * removal, and `open` forgets the note. Optional: without it, such a folder is set aside.
   */
  markLeaving?(group: number): Promise<void>;
  /** The groups that have a folder. */
  list(): Promise<readonly number[]>;
  /**
   * Measures the folders and their disk, so that replicas are placed where they fit. Undefined: unknown. Optional.
   *
   * @param knownBytes Gives the size of a folder that need not be measured
   */
  usage?(knownBytes?: (group: number) => number | undefined): Promise<DiskUsage | undefined>;
}

/** The space that the machines on a disk take, and the space that is left. */
export interface DiskUsage {
  readonly freeBytes: number;
  /** Free space besides `freeBytes`. No move is planned into it, but a snapshot may use it for a while. */
  readonly reservedBytes?: number;
  /** The size of each group's folder. */
  readonly groupBytes: ReadonlyMap<number, number>;
}
