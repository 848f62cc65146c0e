import type { RaftNodeOptions, StateMachine } from '@flotilla/cluster/internal';
import { invalidArgument, isMap, record } from '@flotilla/errors/internal';
import { readCredentials } from '../certificates/read-credentials.js';
import type { EmbeddedOptions } from './embedded-options.js';
import type { GroupNode } from './group-node.js';
import { startGroup } from './start-group.js';

/** Options for `replicate`. */
export interface ReplicateOptions
  extends
    EmbeddedOptions,
    Omit<RaftNodeOptions, 'members' | 'stateMachine' | 'transport' | 'snapshots' | keyof EmbeddedOptions> {
  /** This process: one of the ids in `members`. */
  readonly id: number;
  /**
   * Addresses of all members by id, such as `{ 1: 'ws://10.0.0.1:7001', … }`. The founders all list the same ids;
   * `addMember`, `removeMember` and `replaceMember` change them.
   */
  readonly members: Readonly<Record<number, string>> | ReadonlyMap<number, string>;
  /** The state to replicate, in its first state: what the folder holds is restored into it. */
  readonly machine: StateMachine;
  /**
   * The SPIFFE ids of the members, or all below a path: `spiffe://example.org/db/*`. Every other certificate is
   * refused. It needs `wss:`. A folder in `tls` is then read again every second.
   */
  readonly spiffeMembers?: string | readonly string[];
}

/** `replicate` for a state machine over bytes. */
export async function replicateBytes(options: ReplicateOptions): Promise<GroupNode> {
  if (options.members === undefined && ('listen' in options || 'seeds' in options))
    throw invalidArgument(
      'machine',
      'with listen and seeds, it must come from defineMachine, or be a function that makes machines',
    );
  record('members', options.members);
  record('machine', options.machine);
  // This form of `replicate` reports a missing file under the key `tls`. A disk that is yet to be mounted may bring it.
  if (options.tls && options.dataMount === undefined) await readCredentials(options.tls);
  const { members, machine, ...rest } = options;
  const addresses: ReadonlyMap<number, string> = isMap(members)
    ? members
    : new Map(Object.entries(members).map(([id, url]) => [Number(id), url]));
  return await startGroup({ ...rest, members: addresses, stateMachine: machine });
}
