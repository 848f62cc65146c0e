import type { FlotillaClient } from '@flotilla/client';
import type { KvNodeOptions } from '@flotilla/kv/endpoint';
import { OneAddress } from './one-address.js';

/** A client of a cluster with many groups. */
export interface Scene {
  readonly world: OneAddress;
  readonly db: FlotillaClient;
  /** The bytes that the client has received. */
  readonly received: () => number;
}

export const GROUPS = 32;

/** Runs a test with a client that reaches all servers, or with a visitor that reaches one. */
export function withManyGroups(
  way: 'direct' | 'relayed',
  body: (scene: Scene) => Promise<void>,
  options: Partial<KvNodeOptions> = {},
): Promise<void> {
  const run = async (world: OneAddress): Promise<void> => {
    const own = way === 'direct' ? {} : { token: world.sign('visitor') };
    const { db, host } = await world.visit(world.all.slice(0, 1), own, () => way === 'direct');
    const received = () =>
      world.network.transportsOf(host).reduce((sum, { metrics }) => sum + metrics.bytesReceived, 0);
    await body({ world, db, received });
  };
  return OneAddress.run(run, options, GROUPS);
}
