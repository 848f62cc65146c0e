import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { Peers } from '../control/peers.js';

/** What the program around a node needs from the cluster before it can host data groups. */
export interface ProgramNeeds {
  /** Called before `stateMachine`, which may have to keep files. What it throws keeps the group closed. */
  beforeDataGroup(cluster: { readonly hasDatabases: boolean }): void;
  /** Gets the highest cluster level that another member understands. What it throws stops the node. */
  checkMemberLevel(level: number): void;
}

/** Options for `ProgramChecks`. */
export interface ProgramChecksOptions {
  readonly needs: ProgramNeeds | undefined;
  readonly peers: Pick<Peers, 'all' | 'understoodLevelOf'>;
  readonly failed: (error: FlotillaError) => void;
}

/**
 * Lets the program check the cluster when a data group opens. A member tells its level only in its hello, and a group
 * may open before that arrives. So each member that was not connected then is checked when it connects.
 */
export class ProgramChecks {
  readonly #options: ProgramChecksOptions;
  readonly #unchecked = new Set<number>();

  constructor(options: ProgramChecksOptions) {
    this.#options = options;
  }

  /** @throws what the program throws */
  beforeDataGroup(hasDatabases: boolean): void {
    const { needs, peers } = this.#options;
    if (needs === undefined) return;
    for (const { id } of peers.all()) this.#checkLevelOf(id);
    needs.beforeDataGroup({ hasDatabases });
  }

  peerConnected(node: number): void {
    try {
      if (this.#unchecked.delete(node)) this.#checkLevelOf(node);
    } catch (error) {
      this.#options.failed(toFlotillaError(error));
    }
  }

  #checkLevelOf(node: number): void {
    const level = this.#options.peers.understoodLevelOf(node);
    if (level === undefined) this.#unchecked.add(node);
    else this.#options.needs?.checkMemberLevel(level);
  }
}
