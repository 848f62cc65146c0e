import type { RunEvent } from '@flotilla/console/run/run-event';
import type { RunPlan, RunSetup } from '@flotilla/console/run/run-plan';

/** A request from the page to the simulation worker. One with a higher number replaces all earlier ones. */
export type RunRequest =
  | {
      readonly kind: 'scenario';
      readonly number: number;
      readonly id: string;
      /** The first that is tried; undefined: the scenario's own. */
      readonly seed: number | undefined;
    }
  /** Plays a plan from its beginning until `untilMs`. */
  | { readonly kind: 'plan'; readonly number: number; readonly plan: RunPlan; readonly untilMs: number }
  /** Continues the run with that number. */
  | { readonly kind: 'extend'; readonly number: number; readonly untilMs: number };

/** A response of the worker. */
export type RunReport =
  /** The events until `horizonMs`, since the start of the run or since the last report. */
  | {
      readonly kind: 'events';
      readonly number: number;
      readonly since: 'beginning' | 'last-report';
      readonly setup: RunSetup;
      readonly events: readonly RunEvent[];
      readonly horizonMs: number;
    }
  | { readonly kind: 'failed'; readonly number: number; readonly error: string };
