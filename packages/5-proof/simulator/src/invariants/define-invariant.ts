import type { TraceEvent, TraceKind } from '@flotilla/raft-core';
import type { GroupWrite } from '@flotilla/storage';
import type { Observation, ObservationKind, ObservationOf } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedComputer, ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';

/** Creates an invariant for one run. */
export type InvariantFactory = () => Invariant;

/** The subscriptions of an invariant. Handlers of the same kind run in the order in which they were added. */
export interface InvariantHooks {
  readonly on: <K extends ObservationKind>(
    kind: K,
    handler: (observation: ObservationOf<K>, cluster: ObservedCluster) => void,
  ) => void;
  /** For observations of one replica. */
  readonly onReplica: <K extends ObservationKind>(
    kind: K,
    handler: (replica: ObservedReplica, observation: ObservationOf<K>) => void,
  ) => void;
  /** For events of a replica's Raft core. */
  readonly onTrace: <K extends TraceKind>(
    kinds: readonly K[],
    handler: (replica: ObservedReplica, event: TraceEvent & { readonly kind: K }) => void,
  ) => void;
  /** For each group's part of a batch that is handed to a log. */
  readonly onWrite: (
    handler: (computer: ObservedComputer, write: GroupWrite, cluster: ObservedCluster) => void,
  ) => void;
  /** See {@link Invariant.check}. */
  readonly onCheck: (handler: (cluster: ObservedCluster) => void) => void;
  /** See {@link Invariant.settled}. */
  readonly onSettled: (handler: (cluster: ObservedCluster, core: readonly string[]) => void) => void;
  /** @throws {InvariantViolation} always */
  readonly fail: (message: string) => never;
}

type Handler = (observation: Observation, cluster: ObservedCluster) => void;

/** Defines an invariant. `subscribe` is called once per run, so its variables are the state of that run. */
export function defineInvariant(name: string, subscribe: (hooks: InvariantHooks) => void): InvariantFactory {
  return () => {
    const handlers = new Map<ObservationKind | TraceKind, Handler[]>();
    const fullChecks: Pick<Invariant, 'check' | 'settled'> = {};
    const add = (kind: ObservationKind | TraceKind, handler: Handler): void => {
      handlers.set(kind, [...(handlers.get(kind) ?? []), handler]);
    };
    // The casts hold because `observe` looks handlers up by kind.
    const on: InvariantHooks['on'] = (kind, handler) => add(kind, handler as Handler);
    subscribe({
      on,
      onReplica: (kind, handler) => on(kind, (observation, { subject }) => subject && handler(subject, observation)),
      onTrace: (kinds, handler) => {
        const traced: Handler = (observation, { subject }) => {
          if (subject !== undefined && observation.kind === 'trace') handler(subject, observation.event as never);
        };
        for (const kind of kinds) add(kind, traced);
      },
      onWrite: (handler) =>
        on('append', ({ batch }, cluster) => {
          if (cluster.computer !== undefined) for (const write of batch) handler(cluster.computer, write, cluster);
        }),
      onCheck: (handler) => (fullChecks.check = handler),
      onSettled: (handler) => (fullChecks.settled = handler),
      fail: (message) => violated(name, message),
    });
    const observe: Handler = (observation, cluster) => {
      const kind = observation.kind === 'trace' ? observation.event.kind : observation.kind;
      for (const handler of handlers.get(kind) ?? []) handler(observation, cluster);
    };
    return { name, hears: [...handlers.keys()], observe, ...fullChecks };
  };
}
