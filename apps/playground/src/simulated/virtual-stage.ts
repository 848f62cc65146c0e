import { type ClusterState, EMPTY_STATE, leaderOf, stateAfter } from '@flotilla/console/run/cluster-state';
import type { CallOutcome, Focus, MessageKind, RunEvent } from '@flotilla/console/run/run-event';
import { type Action, ACTION_STEP_MS, type LinkState } from '@flotilla/console/run/run-plan';
import { GROUP, type Scenario, type Stage, StoryMissed } from '../scenarios/scenario.js';
import { VirtualRun } from './virtual-run.js';

const PATIENCE_MS = 2_000;
/** Servers may have to connect again before they can elect a leader. */
const ELECTION_MAX_MS = 5_000;
/** So much is played after the last step: by then it is known of each message whether it arrives. */
const EPILOGUE_MS = 500;
/** Seeds that are tried before a scenario counts as broken. */
const SEEDS_MAX = 60;

/**
 * Plays a scenario with real nodes; tries the next seed where chance goes another way. Resolves to the run and its
 * seed.
 */
export async function playScenario(
  scenario: Scenario,
  seed: number = scenario.setup.seed,
): Promise<{ readonly run: VirtualRun; readonly setup: Scenario['setup'] }> {
  for (let tried = 0; tried < SEEDS_MAX; tried++) {
    const setup = { ...scenario.setup, seed: seed + tried };
    const run = await VirtualRun.begin(setup);
    try {
      await scenario.play(new VirtualStage(run));
      await run.advanceTo(run.now() + EPILOGUE_MS);
      return { run, setup };
    } catch (error) {
      if (!(error instanceof StoryMissed)) throw error;
    }
  }
  throw new Error(`scenario ${scenario.id}: no seed of ${SEEDS_MAX} plays it`);
}

/** Drives a run in steps at whose ends actions may be done, so that a replay of the actions is the same run. */
class VirtualStage implements Stage {
  readonly #run: VirtualRun;
  #state: ClusterState = EMPTY_STATE;
  #seen = 0;

  constructor(run: VirtualRun) {
    this.#run = run;
  }

  get state(): ClusterState {
    const { events } = this.#run;
    for (; this.#seen < events.length; this.#seen++) {
      this.#state = stateAfter(this.#state, events[this.#seen] as RunEvent);
    }
    return this.#state;
  }

  leader(): string {
    const leader = leaderOf(this.state, GROUP);
    if (leader === undefined) throw new StoryMissed('nobody leads');
    return leader;
  }

  others(...nodes: readonly string[]): readonly string[] {
    return [...this.state.nodes.keys()].filter((name) => !nodes.includes(name));
  }

  say(says: string, more: string, focus: Focus): void {
    this.#run.events.push({ atMs: this.#run.now(), kind: 'step', says, more, focus });
  }

  do(action: Action): void {
    this.#run.do(action);
  }

  links(side: readonly string[], otherSide: readonly string[], state: LinkState): void {
    for (const a of side) for (const b of otherSide) this.do({ kind: 'link', a, b, state });
  }

  async elected(among: readonly string[]): Promise<string> {
    // A node that has just been started shows its former role until it has read its disk.
    await this.wait(ACTION_STEP_MS);
    await this.until((state) => among.includes(leaderOf(state, GROUP) ?? ''), ELECTION_MAX_MS);
    return this.leader();
  }

  wait(ms: number): Promise<void> {
    return this.#run.advanceTo(this.#run.now() + Math.ceil(ms / ACTION_STEP_MS) * ACTION_STEP_MS);
  }

  async until(condition: (state: ClusterState) => boolean, withinMs = PATIENCE_MS): Promise<void> {
    await this.#until(() => condition(this.state), withinMs);
  }

  answered(): Promise<void> {
    const { events } = this.#run;
    const call = events.findLast((event) => event.kind === 'called')?.call.id;
    return this.#until(() => events.some((event) => event.kind === 'returned' && event.call === call), PATIENCE_MS);
  }

  async outcomes(): Promise<readonly CallOutcome[]> {
    const { events } = this.#run;
    const calls = events.filter(({ kind }) => kind === 'called').length;
    const ended = (): CallOutcome[] => events.flatMap((event) => (event.kind === 'returned' ? [event.outcome] : []));
    await this.#until(() => ended().length === calls, PATIENCE_MS);
    return ended();
  }

  sent(kind: MessageKind): Promise<void> {
    const { events } = this.#run;
    const from = events.length;
    const hasLeft = (): boolean =>
      events.slice(from).some((event) => event.kind === 'sent' && event.message.kind === kind);
    return this.#until(hasLeft, PATIENCE_MS);
  }

  arrived(kind: MessageKind): Promise<void> {
    const { events } = this.#run;
    const from = events.length;
    const sent = new Set<number>();
    let looked = 0;
    return this.#until(() => {
      for (; looked < events.length; looked++) {
        const event = events[looked] as RunEvent;
        if (event.kind === 'sent' && event.message.kind === kind) sent.add(event.message.id);
        if (looked >= from && event.kind === 'received' && sent.has(event.message)) return true;
      }
      return false;
    }, PATIENCE_MS);
  }

  expect(holds: boolean): void {
    if (!holds) throw new StoryMissed('chance took another way');
  }

  async #until(holds: () => boolean, withinMs: number): Promise<void> {
    const endMs = this.#run.now() + withinMs;
    while (!holds()) {
      if (this.#run.now() >= endMs) throw new StoryMissed(`it did not come true within ${withinMs} ms`);
      await this.wait(ACTION_STEP_MS);
    }
  }
}
