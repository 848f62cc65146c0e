import { microtask } from '@flotilla/runtime/internal';
import type { FollowOptions } from './live-api.js';

/** Returns a function that passes on each change of the connection, in a microtask, where an exception does no harm. */
export function connectionReports(onConnection: FollowOptions['onConnection']): (isConnected: boolean) => void {
  let wasConnected = false;
  return (isConnected) => {
    if (isConnected !== wasConnected && onConnection !== undefined) microtask(() => onConnection(isConnected));
    wasConnected = isConnected;
  };
}
