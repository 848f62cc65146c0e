import { type FlotillaError, incompatibleVersion } from '@flotilla/errors/internal';

/** A custom `EndpointNode` has no requests between servers. It has only stale backups. */
export function noMoments(node: number): FlotillaError {
  return incompatibleVersion(
    'a ClusterNode',
    'a custom node',
    `node ${node} cannot find the moment of an exact backup`,
  );
}
