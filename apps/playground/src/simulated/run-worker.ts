import { type RunPlan, type RunSetup, sameSetup } from '../run/run-plan.js';
import { SCENARIOS } from '../scenarios/scenarios.js';
import type { RunRequest, RunReport } from './worker-messages.js';
import { VirtualRun } from './virtual-run.js';
import { playScenario } from './virtual-stage.js';

declare const self: {
  onmessage: ((event: { readonly data: RunRequest }) => void) | null;
  postMessage(report: RunReport): void;
};

interface Current {
  readonly number: number;
  readonly setup: RunSetup;
  readonly run: VirtualRun;
  /** Events that the page has. */
  told: number;
}

/** Number of the latest order that began a run. */
let latest = 0;
let current: Current | undefined;
/** A cluster that was founded ahead of time, so that the next replay need not wait for that. */
let spare: { readonly setup: RunSetup; readonly run: Promise<VirtualRun> } | undefined;
/** Requests are done one after the other. */
let work: Promise<void> = Promise.resolve();

function begin(setup: RunSetup): Promise<VirtualRun> {
  const ready = spare !== undefined && sameSetup(spare.setup, setup) ? spare.run : undefined;
  if (ready !== undefined) spare = undefined;
  return ready ?? VirtualRun.begin(setup);
}

async function replay({ actions, ...setup }: RunPlan, untilMs: number): Promise<VirtualRun> {
  const run = await begin(setup);
  for (const action of actions) {
    await run.advanceTo(action.atMs);
    run.do(action);
  }
  await run.advanceTo(untilMs);
  return run;
}

function emit(): void {
  if (current === undefined) return;
  const { number, setup, run, told } = current;
  current.told = run.events.length;
  self.postMessage({
    kind: 'events',
    number,
    since: told === 0 ? 'beginning' : 'last-report',
    setup,
    events: run.events.slice(told),
    horizonMs: run.now(),
  });
}

async function obey(order: RunRequest): Promise<void> {
  const { number } = order;
  if (number !== latest) return;
  if (order.kind === 'extend') {
    if (current?.number !== number) return;
    await current.run.advanceTo(order.untilMs);
    return emit();
  }
  if (order.kind === 'scenario') {
    const scenario = SCENARIOS.find(({ id }) => id === order.id);
    if (scenario === undefined) throw new Error(`there is no scenario ${order.id}`);
    const { run, setup } = await playScenario(scenario, order.seed);
    current = { number, setup, run, told: 0 };
  } else {
    const { actions: _actions, ...setup } = order.plan;
    current = { number, setup, run: await replay(order.plan, order.untilMs), told: 0 };
  }
  emit();
  const { setup } = current;
  if (spare === undefined || !sameSetup(spare.setup, setup)) {
    const run = VirtualRun.begin(setup);
    // Told when it is used.
    run.catch(() => undefined);
    spare = { setup, run };
  }
}

self.onmessage = ({ data: order }) => {
  latest = Math.max(latest, order.number);
  work = work
    .then(() => obey(order))
    .catch((error: unknown) => {
      self.postMessage({ kind: 'failed', number: order.number, error: String(error) });
    });
};
