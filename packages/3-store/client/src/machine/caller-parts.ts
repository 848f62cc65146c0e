import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Coordination } from '../coordination.js';
import { coreOf, type BasicCalls } from '../core/basic-client.js';
import type { Caller } from '../data/call.js';
import type { OrderSettings } from './call-order.js';

/** What the calls to machines use of a client. */
export interface CallerParts {
  /** Reads and watches the keys of instances. */
  readonly client: BasicCalls;
  /** For the reads of listings, and for calls with an idempotency key. */
  readonly reads: Coordination;
  /** Sends calls and queries. */
  readonly sender: Caller;
  readonly runtime: Runtime;
  readonly settings: OrderSettings;
  readonly clusterId: () => string | undefined;
  /** The group of a vShard, as far as the client knows. */
  readonly groupOf: (vshard: number) => number | undefined;
  /** See `NodeLinks.tokenFailure`. */
  readonly tokenFailure: () => FlotillaError | undefined;
  /** See `RefreshSchedule.msUntilDial`. */
  readonly msUntilDial: () => number;
  /** Aborts when the client begins to close. */
  readonly closing: () => AbortSignal;
  /** See `NodeLinks.heardAtMs`. */
  readonly heardAtMs: () => number;
}

/** The one place where machines take a client apart. */
export function callerPartsOf(client: BasicCalls): CallerParts {
  const { caller, services } = coreOf(client);
  const { runtime, settings, view } = services.parts;
  return {
    client,
    reads: services.coordination,
    sender: caller,
    runtime,
    settings,
    clusterId: () => view.clusterId,
    groupOf: (vshard) => view.groupOf(vshard),
    tokenFailure: () => view.tokenFailure(),
    msUntilDial: () => view.schedule.msUntilDial,
    closing: () => services.coordination.long.closing,
    heardAtMs: () => view.heardAtMs,
  };
}
