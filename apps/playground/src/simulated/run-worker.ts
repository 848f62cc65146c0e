import { type RunPlan, type RunSetup, sameSetup } from '@flotilla/console/run/run-plan';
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
  sentEvents: number;
}

/** Number of the latest request that began a run. */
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
  const { number, setup, run, sentEvents } = current;
  current.sentEvents = run.events.length;
  self.postMessage({
    kind: 'events',
    number,
    since: sentEvents === 0 ? 'beginning' : 'last-report',
    setup,
    events: run.events.slice(sentEvents),
    horizonMs: run.now(),
  });
}

async function handle(request: RunRequest): Promise<void> {
  const { number } = request;
  if (number !== latest) return;
  if (request.kind === 'extend') {
    if (current?.number !== number) return;
    await current.run.advanceTo(request.untilMs);
    return emit();
  }
  if (request.kind === 'scenario') {
    const scenario = SCENARIOS.find(({ id }) => id === request.id);
    if (scenario === undefined) throw new Error(`there is no scenario ${request.id}`);
    const { run, setup } = await playScenario(scenario, request.seed);
    current = { number, setup, run, sentEvents: 0 };
  } else {
    const { actions: _actions, ...setup } = request.plan;
    current = { number, setup, run: await replay(request.plan, request.untilMs), sentEvents: 0 };
  }
  emit();
  const { setup } = current;
  if (spare === undefined || !sameSetup(spare.setup, setup)) {
    const run = VirtualRun.begin(setup);
    // A failure is reported when the run is used.
    run.catch(() => undefined);
    spare = { setup, run };
  }
}

self.onmessage = ({ data: request }) => {
  latest = Math.max(latest, request.number);
  work = work
    .then(() => handle(request))
    .catch((error: unknown) => {
      self.postMessage({ kind: 'failed', number: request.number, error: String(error) });
    });
};
