import { votersMax } from '@flotilla/routing/internal';
import { FeatureLevel } from '@flotilla/wire/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';

interface ThirdPlacesOptions extends Pick<ControlContext, 'config' | 'peers' | 'view'> {
  /** Measures which groups this node has the space for. */
  readonly fittingGroups: () => Promise<readonly number[]>;
}

/** Election timeouts between two checks of whether the groups fit on this node. */
const CHECK_ELECTIONS = 4;

/**
 * Finds the groups that have two voters, and are going to get this node as their third. Two of three seeds found a
 * cluster whose groups survive no failure until then. If the third were ready before, an operator would stop one of the
 * others.
 */
export class ThirdPlaces {
  readonly #options: ThirdPlacesOptions;
  /** The groups for which this node had no space at the last check. */
  #tooLarge: readonly number[] = [];
  #nextCheckMs = -Infinity;

  constructor(options: ThirdPlacesOptions) {
    this.#options = options;
  }

  /** The groups that wait for this node. One that does not fit here might wait for ever, and is left out. */
  get groups(): number[] {
    return this.#vacant().filter((group) => this.#isTarget(group) || !this.#tooLarge.includes(group));
  }

  /** Keeps `groups` up to date. A step calls it for as long as it waits for them. */
  check(pass: Pass): void {
    const { config, view, fittingGroups } = this.#options;
    const vacant = this.#vacant();
    // A copy that is under way takes space twice.
    if (vacant.length === 0 || vacant.some((group) => this.#isTarget(group)) || !pass.isDue(this.#nextCheckMs)) return;
    this.#nextCheckMs = pass.nowMs + CHECK_ELECTIONS * config.electionTimeoutMs;
    pass.runAt(this.#nextCheckMs);
    pass.start('space', async () => {
      const before = view.state;
      const fitting = await fittingGroups();
      if (view.state === before) this.#tooLarge = vacant.filter((group) => !fitting.includes(group));
    });
  }

  #isTarget(group: number): boolean {
    const { view, peers } = this.#options;
    return view.state.targets.get(group)?.voters.includes(peers.nodeId) === true;
  }

  #vacant(): number[] {
    const { view, peers } = this.#options;
    const { routing, targets, topology, replicationFactor, movesPaused, level } = view.state;
    const own = topology.nodes.get(peers.nodeId);
    if (movesPaused || own?.voter !== true || (own.state !== 'active' && own.state !== 'joining')) return [];
    // Only the rebalancer gives out a free place after a join, and only to a node that it can dial.
    const getsPlaces = level >= FeatureLevel.rebalancing && own.addresses.length > 0;
    return [...routing.groups.values()].flatMap(({ group, voters }) => {
      if (voters.length !== 2 || voters.includes(own.id)) return [];
      // The third place may be that of a member which has died.
      const isFree = targets.get(group)?.voters.length === 2 && votersMax(group, replicationFactor) > 2;
      return this.#isTarget(group) || (isFree && getsPlaces) ? group : [];
    });
  }
}
