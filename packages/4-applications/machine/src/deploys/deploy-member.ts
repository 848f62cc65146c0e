import type { FlotillaClient } from '@flotilla/client';
import type { ClusterNode } from '@flotilla/cluster';
import type { Runtime } from '@flotilla/runtime';
import type { AnyMachine } from '../machine-types.js';
import type { HandOvers } from './hand-overs.js';
import type { MachineRequests } from './machine-requests.js';
import type { Rollout } from './rollout.js';

/** Resolves to a client of the member's own cluster, once its node is ready. */
export type ClientSource = (wait: { readonly signal: AbortSignal }) => Promise<FlotillaClient>;

/** What the deploys of all machines of a member share. */
export interface DeployMember {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
  readonly requests: MachineRequests;
  readonly rollout: Rollout;
  readonly handOvers: HandOvers;
  /** See `RolloutExchange.keepUp`. */
  readonly exchangeRollout: () => Promise<void>;
}

/** The same for one typed machine or database. */
export interface DeployedMachine extends DeployMember {
  readonly machine: string;
  readonly definition: Pick<AnyMachine, 'commands' | 'effects' | 'plainData'>;
  /** The keys of its records in the directory keyspace. */
  readonly recordKeys: { readonly deploys: string; readonly calls: string };
  /** Whether another member serves all other machines of this one at least as well. */
  readonly suitsOthers: (member: number) => boolean;
}
