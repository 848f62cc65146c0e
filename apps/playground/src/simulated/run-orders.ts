import type { RunEvent } from '../run/run-event.js';
import type { RunPlan, RunSetup } from '../run/run-plan.js';

/** What the page asks of the worker that simulates. An order with a higher number replaces all earlier ones. */
export type RunOrder =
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

/** What the worker answers. */
export type RunReport =
  /** What happened until `horizonMs`: since the run began, or since the last report. */
  | {
      readonly kind: 'events';
      readonly number: number;
      readonly since: 'beginning' | 'last-report';
      readonly setup: RunSetup;
      readonly events: readonly RunEvent[];
      readonly horizonMs: number;
    }
  | { readonly kind: 'failed'; readonly number: number; readonly error: string };
