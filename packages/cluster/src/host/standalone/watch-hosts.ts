import type { Runtime } from '@flotilla/runtime';
import { type HeartbeatCarrier, HostLiveness, type LivenessTiming } from '../peers/host-liveness.js';
import type { RaftLoop } from '../raft-loop/raft-loop.js';

/** Options for `watchHosts`. */
export interface WatchHostsOptions {
  readonly runtime: Runtime;
  readonly carrier: HeartbeatCarrier;
  readonly timing: LivenessTiming;
  readonly hostEpoch: number;
  readonly data: RaftLoop;
}

/** Liveness for a node without a group 0. It only informs the groups, so that idle ones can sleep. */
export function watchHosts({ hostEpoch, data, ...rest }: WatchHostsOptions): HostLiveness {
  return new HostLiveness({
    ...rest,
    facts: () => ({ hostEpoch, clusterEpoch: 0, topologyVersion: 0, routingVersion: 0 }),
    isMute: () => data.isSilent || data.failure !== undefined,
    suspected: (node) => data.groups.hostSuspected(node),
    dead: (node) => data.groups.hostDead(node),
    alive: (node) => data.groups.hostAlive(node),
    beat: () => undefined,
  });
}
