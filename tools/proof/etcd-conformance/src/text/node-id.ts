import { LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD, NO_NODE } from '@flotilla/raft-core';

/** Node ids are printed in hexadecimal. */
export const hexId = (id: number): string => id.toString(16);

/** The sender or recipient of a message. */
export function describeTarget(id: number): string {
  if (id === NO_NODE) return 'None';
  if (id === LOCAL_APPEND_THREAD) return 'AppendThread';
  if (id === LOCAL_APPLY_THREAD) return 'ApplyThread';
  return hexId(id);
}

/** A sorted set of ids, such as `(1 2 3)`. */
export const idSet = (ids: readonly number[]): string => `(${ids.map(hexId).join(' ')})`;

/** A list of ids in decimal, such as `[1 2 3]`. */
export const idList = (ids: readonly number[]): string => `[${ids.join(' ')}]`;
