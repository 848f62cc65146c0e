import {
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  type Ready,
  type Snapshot,
} from '@flotilla/raft-core';
import { asConfChangeV2 } from '@flotilla/raft-core/internal';
import { formatConfChanges } from './conf-change.js';
import { describeTarget, entryTypeName, idList, messageTypeName, roleName } from './names.js';
import { quoteBytes } from './quote.js';

/**
 * `1->2 MsgApp Term:1 Log:1/2 Commit:2 Entries:[1/3 EntryNormal ""]`. Several entries, a snapshot and responses are on
 * separate lines. The context of reads is not printed.
 */
export function describeMessage(message: Message, indent: string = ''): string {
  const { from, to, type, term, logTerm, index } = message;
  let text = `${indent}${describeTarget(from)}->${describeTarget(to)} ${messageTypeName(type)}`;
  text += ` Term:${term} Log:${logTerm}/${index}`;
  if (message.reject) text += ` Rejected (Hint: ${message.rejectHint})`;
  if (message.commit !== 0) text += ` Commit:${message.commit}`;
  if (message.vote !== 0) text += ` Vote:${message.vote}`;
  text += describeEntriesOf(message, indent);
  if (message.snapshot !== undefined && message.snapshot.index !== 0) {
    text += `\n${indent}  Snapshot: ${describeSnapshot(message.snapshot)}`;
  }
  if (message.responses.length > 0) {
    const responses = message.responses.map((response) => `${describeMessage(response, `${indent}  `)}\n`);
    text += ` Responses:[\n${responses.join('')}${indent}]`;
  }
  return text;
}

function describeEntriesOf({ entries }: Message, indent: string): string {
  const [first, ...more] = entries;
  if (first === undefined) return '';
  if (more.length === 0) return ` Entries:[${describeEntry(first)}]`;
  return ` Entries:[${entries.map((entry) => `\n${indent}  ${describeEntry(entry)}`).join('')}\n${indent}]`;
}

/** `1/12 EntryNormal "prop_1"`, `1/4 EntryConfChangeV2 v2 l3`. */
function describeEntry(entry: Entry): string {
  const content = describeContent(entry);
  return `${entry.term}/${entry.index} ${entryTypeName(entry.type)}${content === '' ? '' : ` ${content}`}`;
}

/** A line for each entry. */
export function describeEntries(entries: readonly Entry[]): string {
  return entries.map((entry) => `${describeEntry(entry)}\n`).join('');
}

function describeContent({ type, data }: Entry): string {
  if (type === EntryType.Normal) return quoteBytes(data);
  const change = type === EntryType.ConfChange ? decodeConfChange(data) : decodeConfChangeV2(data);
  return change.kind === 'malformed'
    ? `malformed conf change: ${change.reason}`
    : formatConfChanges(asConfChangeV2(change).changes);
}

/** `Voters:[1 2] VotersOutgoing:[] Learners:[] LearnersNext:[] AutoLeave:false` */
function describeConfState(state: ConfState): string {
  return (
    `Voters:${idList(state.voters)} VotersOutgoing:${idList(state.votersOutgoing)} ` +
    `Learners:${idList(state.learners)} LearnersNext:${idList(state.learnersNext)} AutoLeave:${state.autoLeave}`
  );
}

/** `Index:11 Term:1 ConfState:…` */
function describeSnapshot({ index, term, confState }: Snapshot): string {
  return `Index:${index} Term:${term} ConfState:${describeConfState(confState)}`;
}

/** `Term:1 Vote:1 Commit:3` */
function describeHardState({ term, vote, commit }: HardState): string {
  return `Term:${term}${vote === 0 ? '' : ` Vote:${vote}`} Commit:${commit}`;
}

/** All non-empty parts of a Ready, in etcd/raft's order. `messages` replaces the messages of the Ready. */
export function describeReady(ready: Ready, messages: readonly Message[]): string {
  const { softState, hardState, readStates, entries, snapshot, committedEntries } = ready;
  let text = '';
  if (softState !== undefined) text += `Lead:${softState.leader} State:${roleName(softState.role)}\n`;
  if (hardState !== undefined) text += `HardState ${describeHardState(hardState)}\n`;
  if (readStates.length > 0) {
    text += `ReadStates [${readStates.map(({ index, context }) => `{${index} ${context}}`).join(' ')}]\n`;
  }
  if (entries.length > 0) text += `Entries:\n${describeEntries(entries)}`;
  if (snapshot !== undefined) text += `Snapshot ${describeSnapshot(snapshot)}\n`;
  if (committedEntries.length > 0) text += `CommittedEntries:\n${describeEntries(committedEntries)}`;
  if (messages.length > 0) text += `Messages:\n${messages.map((message) => `${describeMessage(message)}\n`).join('')}`;
  return text === '' ? '<empty Ready>' : `Ready MustSync=${ready.mustSync}:\n${text}`;
}
