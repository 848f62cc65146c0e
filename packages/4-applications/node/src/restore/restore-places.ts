import { join } from 'node:path';
import { SERVERS_MAX } from '@flotilla/cluster/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { canonicalAddress } from '@flotilla/routing/internal';
import type { NodeStorage } from '@flotilla/storage';
import type { RestoreFolders } from './restore-folders.js';

/** Where a restore puts one server. */
export interface RestorePlace {
  readonly nodeId: number;
  readonly address: string | undefined;
  readonly dataFolder: string;
}

interface PlaceOptions {
  readonly dataFolder: string;
  readonly servers?: readonly string[] | undefined;
  readonly nodeId?: number | undefined;
}

interface OpenPlace {
  readonly nodeId: number;
  readonly addresses: readonly string[];
  readonly storage: NodeStorage;
}

/** @throws InvalidArgument */
export function placesOf({ dataFolder, servers, nodeId = 1 }: PlaceOptions): RestorePlace[] {
  if (servers === undefined) return [{ nodeId, address: undefined, dataFolder }];
  return checkedAddresses(servers).map((address, at) => {
    return { nodeId: at + 1, address, dataFolder: join(dataFolder, String(at + 1)) };
  });
}

export async function openPlaces(places: readonly RestorePlace[], folders: RestoreFolders): Promise<OpenPlace[]> {
  const nodes: OpenPlace[] = [];
  for (const { nodeId, address, dataFolder } of places)
    nodes.push({ nodeId, addresses: address === undefined ? [] : [address], storage: await folders.open(dataFolder) });
  return nodes;
}

function checkedAddresses(servers: readonly string[]): string[] {
  if (servers.length < 1 || servers.length > SERVERS_MAX) {
    throw invalidArgument('servers', `--servers takes 1 to ${SERVERS_MAX} addresses, got ${servers.length}`);
  }
  const addresses = servers.map((address) => canonicalAddress(address.trim()));
  const twice = addresses.find((address, at) => addresses.indexOf(address) !== at);
  if (twice !== undefined) throw invalidArgument('servers', `--servers names ${twice} twice`);
  return addresses;
}
