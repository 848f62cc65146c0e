import {
  ConfChangeTransition,
  ConfChangeType,
  EntryType,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  MessageType,
  NO_NODE,
  ProgressState,
  Role,
} from '@flotilla/raft-core';

type Namer = (value: number) => string;

/** For `{ App: 3 }`, names 3 `MsgApp`: the name in the core with the prefix of etcd/raft. */
function namer(values: Readonly<Record<string, number>>, prefix: string): Namer {
  const names = new Map(Object.entries(values).map(([name, value]) => [value, prefix + name]));
  return (value) => names.get(value) ?? String(value);
}

export const messageTypeName: Namer = namer(MessageType, 'Msg');
export const entryTypeName: Namer = namer(EntryType, 'Entry');
export const roleName: Namer = namer(Role, 'State');
export const progressStateName: Namer = namer(ProgressState, 'State');
export const confChangeTypeName: Namer = namer(ConfChangeType, 'ConfChange');
export const transitionName: Namer = namer(ConfChangeTransition, 'ConfChangeTransition');

/** The inverse of `messageTypeName`; `undefined` for an unknown name. */
export const messageTypeOf = (name: string): number | undefined =>
  Object.values(MessageType).find((type) => messageTypeName(type) === name);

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
