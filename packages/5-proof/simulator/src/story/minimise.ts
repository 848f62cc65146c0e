import { onlyActions } from '../plan/draw-plan.js';
import type { SimulationPlan } from '../plan/simulation-plan.js';
import type { SimulationResult } from '../simulation.js';

/** Runs a plan, and records its story if `story` is set. */
export type PlanRunner = (plan: SimulationPlan, story: boolean) => Promise<SimulationResult>;

/**
 * Finds a small set of actions that still breaks the same invariant (delta debugging: Zeller and Hildebrandt 2002), and
 * replays it with a story. If the replay passes, the failure was not deterministic and the original result is kept.
 * Totals always come from the original run.
 */
export async function minimised(first: SimulationResult, run: PlanRunner, runsMax: number): Promise<SimulationResult> {
  const breaks = (result: SimulationResult): boolean => result.violation?.invariant === first.violation?.invariant;
  let numbers = first.plan.actions.map(({ number }) => number);
  let runs = 0;
  const without = async (fewer: readonly number[]): Promise<boolean> => {
    runs += 1;
    return breaks(await run(onlyActions(first.plan, fewer), false));
  };
  let parts = 2;
  while (numbers.length > 0 && runs < runsMax) {
    const size = Math.ceil(numbers.length / parts);
    let shorter: number[] | undefined;
    for (let at = 0; at < numbers.length && shorter === undefined && runs < runsMax; at += size) {
      const fewer = [...numbers.slice(0, at), ...numbers.slice(at + size)];
      if (await without(fewer)) shorter = fewer;
    }
    if (shorter !== undefined) {
      numbers = shorter;
      parts = Math.max(2, parts - 1);
    } else if (size === 1) {
      break;
    } else {
      parts = Math.min(numbers.length, parts * 2);
    }
  }
  const last = await run(onlyActions(first.plan, numbers), true);
  const { virtualMs, operations, undecided, counts } = first;
  return breaks(last) ? { ...last, virtualMs, operations, undecided, counts } : first;
}
