import { drawPlan, type Fault, INVARIANTS, Simulation, type SimulationPlan, type Violation } from '@flotilla/simulator';
import { kvSubject } from '@flotilla/simulator/internal';
import { SCENARIOS } from './all-scenarios.js';
import type { Scenario } from './scenario.js';

/** A violation of what the scenario itself expects, in addition to the invariants of all runs. */
const EXPECTATION = 'expectation';

/** Message latency in virtual ms. It is constant, so that the steps of a scenario always take the same time. */
const LATENCY_MS = 5;

/**
 * Runs a scenario. Resolves with the first violation.
 *
 * @throws RangeError if there is no such scenario
 */
export async function playScenario(
  name: string,
  onUnhandled: (listener: (error: unknown) => void) => () => void,
): Promise<Violation | undefined> {
  const scenario = SCENARIOS.find((other) => other.name === name);
  if (scenario === undefined) throw new RangeError(`unknown scenario '${name}'`);
  let disappointment: string | undefined;
  const fault = scripted(scenario, (text) => {
    disappointment ??= text;
  });
  const drawn = drawPlan(scenario.seed, [], { mode: 'safety', faults: [], ...scenario.plan });
  const latency = { kind: 'constant', ms: LATENCY_MS } as const;
  const action = { number: 0, atMs: 0, kind: name, ...fault.draw() };
  const plan: SimulationPlan = {
    ...drawn,
    starts: [],
    driftPpmMax: 0,
    latency,
    diskLatency: { kind: 'none' },
    drawn: 1,
    actions: [action],
  };
  const run = new Simulation(plan, { subject: kvSubject, faults: [fault], invariants: INVARIANTS });
  const unlisten = onUnhandled((error) => run.fail(error));
  try {
    const { violation, virtualMs } = await run.run();
    if (violation !== undefined || disappointment === undefined) return violation;
    return { invariant: EXPECTATION, message: disappointment, atMs: virtualMs };
  } finally {
    unlisten();
  }
}

/** Wraps the steps of a scenario in a fault that lasts for the whole fault phase. */
function scripted(
  scenario: Scenario,
  disappointed: (text: string | undefined) => void,
): Fault & { draw(): ReturnType<Fault['draw']> } {
  return {
    kind: scenario.name,
    family: 'process',
    everyMs: 1,
    draw: () => ({ target: { kind: 'cluster' }, durationMs: 0, amount: 0, choice: 0 }),
    inject: async (cluster) => {
      cluster.injected(scenario.name);
      disappointed(
        await scenario.play(cluster, (ms) => new Promise((resolve) => cluster.director.setTimer(ms, resolve))),
      );
    },
  };
}
