import { callerOf, type FlotillaClient } from '@flotilla/client/internal';

/** The cluster's level. It never falls, so a server is asked only while it is too low. */
export class ClusterLevel {
  readonly #client: FlotillaClient;
  #known = 1;

  constructor(client: FlotillaClient) {
    this.#client = client;
  }

  async isAtLeast(level: number): Promise<boolean> {
    if (this.#known < level) {
      const { clusterLevel = 1 } = await callerOf(this.#client.admin).call('nodeStatus', {});
      this.#known = Math.max(this.#known, clusterLevel);
    }
    return this.#known >= level;
  }
}
