import { resolve } from 'node:path';
import { RaftNode, type RaftNodeOptions, type StateMachine } from '@flotilla/cluster';
import {
  check,
  checkOptions,
  FLAG,
  invalidArgument,
  invalidConfig,
  isMap,
  PATH,
  record,
} from '@flotilla/errors/internal';
import { transportsOf } from '@flotilla/node';
import { denoHere, parsePath, requireServePermissions, SpiffePolicy, svidTransport } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import type { Transport } from '@flotilla/transport';
import { type Credentials, readCredentials } from './credentials.js';

/** Options for `replicate`. */
export interface ReplicateOptions extends Omit<
  RaftNodeOptions,
  'members' | 'stateMachine' | 'storage' | 'transports' | 'transport' | 'log' | 'snapshots'
> {
  /** This process: one of the ids in `members`. */
  readonly id: number;
  /**
   * Addresses of all members by id, such as `{ 1: 'ws://10.0.0.1:7001', … }`. The founders all list the same ids;
   * `addMember`, `removeMember` and `replaceMember` change them.
   */
  readonly members: Readonly<Record<number, string>> | ReadonlyMap<number, string>;
  /** Folder for the data of this member alone; made if missing. */
  readonly folder: string;
  /** The state to replicate, in its first state: what the folder holds is restored into it. */
  readonly machine: StateMachine;
  /** Needed for `wss:` and `quic:` addresses: the folder that `flotilla cert node` made, or its contents. */
  readonly tls?: string | Credentials;
  /**
   * The SPIFFE ids of the members, or all below a path: `spiffe://example.org/db/*`. Every other certificate is refused.
   * It needs `wss:`. A folder in `tls` is then read again every second.
   */
  readonly spiffeMembers?: string | readonly string[];
  /** Allows `ws:` beyond this computer, which anybody on the way can read and forge (default false). */
  readonly allowPlain?: boolean;
}

/** `replicate` for a state machine over bytes. */
export async function replicateBytes(options: ReplicateOptions): Promise<RaftNode> {
  check('folder', record('options', options)['folder'], PATH);
  checkOptions(options, { allowPlain: FLAG });
  if (options.members === undefined && ('listen' in options || 'seeds' in options))
    throw invalidArgument(
      'machine',
      'with listen and seeds, it must come from defineMachine, or be a function that makes machines',
    );
  record('members', options.members);
  record('machine', options.machine);
  const { members, folder: givenFolder, machine, tls, spiffeMembers, allowPlain = false, ...rest } = options;
  const folder = parsePath(givenFolder, 'folder');
  const addresses: ReadonlyMap<number, string> = isMap(members)
    ? members
    : new Map(Object.entries(members).map(([id, url]) => [Number(id), url]));
  requirePermissions(addresses, folder);
  const spiffe = SpiffePolicy.ofServer({ spiffeMembers });
  spiffe?.requireWss('members', [...addresses.values()]);
  const transports = await newTransports(tls, spiffe, allowPlain);
  const storage = await openNodeStorage({ folder, runtime: rest.runtime ?? systemRuntime });
  try {
    const node = new RaftNode({
      ...rest,
      members: addresses,
      storage,
      transports,
      stateMachine: machine,
    });
    await node.start();
    return node;
  } catch (error) {
    await storage.close();
    throw error;
  }
}

async function newTransports(
  tls: ReplicateOptions['tls'],
  spiffe: SpiffePolicy | undefined,
  allowPlain: boolean,
): Promise<readonly Transport[]> {
  if (spiffe === undefined)
    return transportsOf({ tls: tls === undefined ? undefined : await readCredentials(tls), allowPlain });
  if (tls === undefined) throw invalidConfig('spiffeMembers', 'needs the option tls');
  return [await svidTransport(spiffe, 'member', () => readCredentials(tls))];
}

/** A member that Deno does not allow to dial the others would wait for a leader forever. */
function requirePermissions(members: ReadonlyMap<number, string>, folder: string): void {
  const deno = denoHere();
  if (deno === undefined) return;
  // The node reports invalid addresses.
  const listen = [...members.values()].filter((address) => URL.canParse(address));
  requireServePermissions({ node: { listen }, http: '', dataFolder: resolve(folder) }, deno);
}
