import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import { SERVING_LEVEL } from '@flotilla/wire/internal';
import type { MetadataState } from './metadata-state.js';

/** What the members of a cluster below `SERVING_LEVEL` wait for. */
export const LEVEL_RISE: string =
  `the cluster serves once a majority of its members has raised it to level ${SERVING_LEVEL}. ` +
  'If a member runs a release before 0.11, stop all members, and start them with this release';

/**
 * Whether the cluster may serve nothing yet. New clusters and the folders of early releases begin below the level whose
 * rules all other code assumes. They replay their logs, and the first leader of group 0 raises the level.
 */
export function isBelowServingLevel({ level }: MetadataState): boolean {
  return level < SERVING_LEVEL;
}

/** The gate, for work that neither proposes nor asks for a read index. Undefined once the gate is open. */
export function gateRefusal(node: { mayUse(level: number): boolean }): FlotillaError | undefined {
  return node.mayUse(SERVING_LEVEL) ? undefined : notReady(LEVEL_RISE);
}
