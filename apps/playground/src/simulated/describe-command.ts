import { utf8Decode } from '@flotilla/bytes/internal';
import { decodeNextGeneration, decodeResultErasure, decodeSplitCommand } from '@flotilla/cluster/internal';
import type { EntryKind, LoggedEntry } from '@flotilla/console/run/run-event';
import { decodeCommand } from '@flotilla/protocol/internal';
import {
  type ConfChangeSingle,
  ConfChangeType,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
} from '@flotilla/raft-core';
import { asConfChangeV2 } from '@flotilla/raft-core/internal';
import { decodeSessionEnvelope } from '@flotilla/wire/internal';

/** Describes an entry in the log of a data group. */
export function loggedEntry(entry: Entry, nameOf: (nodeId: number) => string): LoggedEntry {
  const { index, term } = entry;
  const [kind, text] = meaningOf(entry, nameOf);
  return { index, term, kind, text };
}

function meaningOf(entry: Entry, nameOf: (nodeId: number) => string): readonly [EntryKind, string] {
  if (entry.type !== EntryType.Normal) return ['members', changeText(entry, nameOf)];
  if (entry.data.length === 0) return ['leader', 'new leader'];
  const split = decodeSplitCommand(entry.data);
  if (split !== undefined) return ['split', split.kind === 'fork' ? 'split' : 'split done'];
  if (decodeNextGeneration(entry.data) !== undefined) return ['session', 'ready for clients'];
  if (decodeResultErasure(entry.data) !== undefined) return ['session', 'results erased'];
  const envelope = decodeSessionEnvelope(entry.data);
  if (envelope.kind === 'register') return ['session', 'a client joins'];
  if (envelope.kind === 'expire') return ['session', 'a client left'];
  const { operation } = decodeCommand(envelope.command);
  if (operation.kind === 'put') return ['write', `${utf8Decode(operation.key)} = ${utf8Decode(operation.value)}`];
  if (operation.kind === 'deleteRange') return ['write', `delete ${utf8Decode(operation.key)}`];
  return ['write', operation.kind];
}

const VERBS: Readonly<Record<ConfChangeType, string>> = {
  [ConfChangeType.AddNode]: 'votes',
  [ConfChangeType.RemoveNode]: 'leaves',
  [ConfChangeType.UpdateNode]: 'changes',
  [ConfChangeType.AddLearnerNode]: 'learns',
};

function changeText({ type, data }: Entry, nameOf: (nodeId: number) => string): string {
  const change = type === EntryType.ConfChange ? decodeConfChange(data) : decodeConfChangeV2(data);
  if (change.kind === 'malformed') return 'members change';
  const { changes } = asConfChangeV2(change);
  const words = changes.map(({ type: verb, nodeId }: ConfChangeSingle) => `${nameOf(nodeId)} ${VERBS[verb]}`);
  return words.length === 0 ? 'change done' : words.join(', ');
}
