/** What the program around a node needs from the cluster before it can host data groups. */
export interface ProgramNeeds {
  /** Called before `stateMachine`, which may have to keep files. What it throws keeps the group closed. */
  beforeDataGroup(cluster: { readonly hasDatabases: boolean }): void;
}
