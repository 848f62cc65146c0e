import type { RunEvent } from '@flotilla/console/run/run-event';
import type { RunSetup } from '@flotilla/console/run/run-plan';

/** A scenario that was played when the page was built. */
export interface RecordedScenario {
  readonly id: string;
  readonly setup: RunSetup;
  readonly events: readonly RunEvent[];
  readonly horizonMs: number;
}

/** The recorded data about the scenarios that is available when the page opens. */
export interface Opening {
  readonly first: RecordedScenario;
  /** By scenario: a seed with which chance goes as the story needs. */
  readonly seeds: Readonly<Record<string, number>>;
}

/** The build puts it here: see `opening-plugin.ts`. Without it the first picture waits for the page's own simulator. */
export const OPENING: Opening | undefined = undefined;
