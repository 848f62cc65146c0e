import type { EntryKind, LoggedEntry } from './run-event.js';

const PURPOSES: Readonly<Record<EntryKind, string>> = {
  write: 'Every server applies the entries of its log in order, and so comes to the same data.',
  leader:
    'A new leader begins its term with an entry that says nothing: once that is committed, so is everything before it.',
  members: 'Who belongs to the group is written in the log, too, so that all agree on who counts for a majority.',
  session: 'A client makes itself known, so that a write that it has to send twice is done once.',
  split: 'A split is written in the log, too, so that all servers divide the keys between the same two writes.',
};

/** Describes an entry in a server's log, and whether it is committed. */
export function entryWords(entry: LoggedEntry, node: string, isCommitted: boolean): string {
  const certainty = isCommitted
    ? `${node} knows that a majority has it: it stays for ever.`
    : `${node} does not know whether a majority has it: another leader may still replace it.`;
  return `Entry ${entry.index} in the log of ${node}, from term ${entry.term}. ${certainty} ${PURPOSES[entry.kind]}`;
}
