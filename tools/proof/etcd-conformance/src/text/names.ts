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

/** Turns `{ App: 3 }` into `[3, 'MsgApp']`: the names of the core with the prefix of etcd/raft. */
function namesOf(values: Readonly<Record<string, number>>, prefix: string): ReadonlyMap<number, string> {
  return new Map(Object.entries(values).map(([name, value]) => [value, prefix + name]));
}

const messageTypes = namesOf(MessageType, 'Msg');
const messageTypesByName = new Map([...messageTypes].map(([value, name]) => [name, value]));
const entryTypes = namesOf(EntryType, 'Entry');
const roles = namesOf(Role, 'State');
const progressStates = namesOf(ProgressState, 'State');
const confChangeTypes = namesOf(ConfChangeType, 'ConfChange');
const transitions = namesOf(ConfChangeTransition, 'ConfChangeTransition');

function nameOf(names: ReadonlyMap<number, string>, value: number): string {
  return names.get(value) ?? String(value);
}

/** For example `MsgApp`. */
export const messageTypeName = (type: number): string => nameOf(messageTypes, type);

/** The inverse of `messageTypeName`; `undefined` for an unknown name. */
export const messageTypeOf = (name: string): number | undefined => messageTypesByName.get(name);

/** `EntryNormal`, `EntryConfChange`, `EntryConfChangeV2`. */
export const entryTypeName = (type: number): string => nameOf(entryTypes, type);

/** For example `StateFollower`. */
export const roleName = (role: number): string => nameOf(roles, role);

/** `StateProbe`, `StateReplicate`, `StateSnapshot`. */
export const progressStateName = (state: number): string => nameOf(progressStates, state);

/** For example `ConfChangeAddNode`. */
export const confChangeTypeName = (type: number): string => nameOf(confChangeTypes, type);

/** For example `ConfChangeTransitionAuto`. */
export const transitionName = (transition: number): string => nameOf(transitions, transition);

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
