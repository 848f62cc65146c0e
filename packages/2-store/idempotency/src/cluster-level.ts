import { type BasicCalls, coreOf } from '@flotilla/client/internal';

/** The cluster's level. It never falls, so a server is asked only while it is too low. */
export class ClusterLevel {
  readonly #client: BasicCalls;
  #known = 1;

  constructor(client: BasicCalls) {
    this.#client = client;
  }

  async isAtLeast(level: number): Promise<boolean> {
    if (this.#known < level) {
      const { clusterLevel = 1 } = await coreOf(this.#client).services.parts.admin.call('nodeStatus', {});
      this.#known = Math.max(this.#known, clusterLevel);
    }
    return this.#known >= level;
  }
}
