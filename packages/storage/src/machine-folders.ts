/** The folders of the state machines that keep their state on disk: one for each replica of a node. */
export interface MachineFolders {
  /** Makes the folder of a group durably, unless it exists, and resolves to its path. */
  open(group: number): Promise<string>;
  /** Removes the folder of a group durably, with all that is in it. Does nothing if there is none. */
  remove(group: number): Promise<void>;
  /** The groups that have a folder. */
  list(): Promise<readonly number[]>;
}
