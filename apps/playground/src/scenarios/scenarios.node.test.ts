import type { RunEvent } from '@flotilla/console/run/run-event';
import { RunRecord } from '@flotilla/console/run/run-record';
import { describe, expect, test } from 'vitest';
import { VirtualRun } from '../simulated/virtual-run.js';
import { playScenario } from '../simulated/virtual-stage.js';
import { SCENARIO_TITLES } from './scenario-titles.js';
import { SCENARIOS } from './scenarios.js';

/** Everything but the words, which only a scenario says. */
const happened = (events: readonly RunEvent[]): readonly RunEvent[] => events.filter(({ kind }) => kind !== 'step');

describe.each(SCENARIOS.map((scenario) => [scenario.id, scenario] as const))('scenario %s', (_id, scenario) => {
  test('runs, and replaying its actions gives the same result', { timeout: 120_000 }, async () => {
    const { run, setup } = await playScenario(scenario);
    const record = new RunRecord();
    record.append(run.events, run.now());
    expect(record.steps.length).toBeGreaterThan(4);

    const again = await VirtualRun.begin(setup);
    for (const action of record.actions) {
      await again.advanceTo(action.atMs);
      again.do(action);
    }
    await again.advanceTo(run.now());
    expect(happened(again.events)).toEqual(happened(run.events));
  });
});

test('the page names all scenarios, in their order', () => {
  expect([...SCENARIO_TITLES]).toEqual(SCENARIOS.map(({ id, title }) => [id, title]));
});
