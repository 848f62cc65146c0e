import type { Opening } from '../player/opening.js';
import { SCENARIOS } from '../scenarios/scenarios.js';
import { playScenario } from './virtual-stage.js';

/**
 * Plays all scenarios while the page is built: the first is shown before the page's own simulator has started, and of
 * the others the seed is kept.
 */
export async function recordOpening(): Promise<Opening> {
  const seeds: Record<string, number> = {};
  let first: Opening['first'] | undefined;
  for (const scenario of SCENARIOS) {
    const { run, setup } = await playScenario(scenario);
    seeds[scenario.id] = setup.seed;
    first ??= { id: scenario.id, setup, events: run.events, horizonMs: run.now() };
  }
  if (first === undefined) throw new Error('there are no scenarios');
  return { first, seeds };
}
