import type { LoggedEntry, SentMessage } from './run-event.js';

/** A message in plain words. */
export interface MessageWords {
  /** A few characters beside the moving dot. */
  readonly label: string;
  /** One sentence. */
  readonly title: string;
  /** The exact content of the message. */
  readonly says: string;
  /** Why it was sent. */
  readonly why: string;
}

/** Describes a message, and why it was sent. */
export function messageWords(message: SentMessage): MessageWords {
  const { from, to, term, index, logTerm, commit, refused, entries } = message;
  const inTerm = `Term ${term}.`;
  const lastEntry = `My last entry is number ${index}, of term ${logTerm}.`;
  switch (message.kind) {
    case 'vote':
      return {
        label: 'vote for me?',
        title: `${from} asks ${to} for its vote`,
        says: `${inTerm} ${lastEntry}`,
        why: `${from} heard from no leader while it waited. ${to} compares the last entry with its own: whoever lacks committed entries gets no vote.`,
      };
    case 'vote-reply':
      return {
        label: refused ? 'no' : 'yes',
        title: refused ? `${from} refuses ${to} its vote` : `${from} votes for ${to}`,
        says: `${inTerm} ${refused ? 'No.' : 'Yes.'}`,
        why: refused
          ? `${from} has voted for another in this term, has a newer log, or hears from a leader.`
          : `${from} has not voted in this term, and the log of ${to} is at least as new as its own.`,
      };
    case 'pre-vote':
      return {
        label: 'could I win?',
        title: `${from} asks ${to} whether it could win an election`,
        says: `It would be term ${term}. ${lastEntry}`,
        why: `${from} heard from no leader while it waited. It asks first, so that a server that was merely cut off disturbs nobody.`,
      };
    case 'pre-vote-reply':
      return {
        label: refused ? 'no' : 'yes',
        title: refused ? `${from} would not vote for ${to}` : `${from} would vote for ${to}`,
        says: refused ? 'No.' : 'Yes.',
        why: refused
          ? `${from} still hears from a leader, or has a newer log.`
          : `${from} hears from no leader either. This is not a vote yet, and binds nobody.`,
      };
    case 'append':
      return entries.length === 0
        ? {
            label: `up to ${commit} is safe`,
            title: `${from} tells ${to} what is committed`,
            says: `${inTerm} Everything up to entry ${commit} is committed.`,
            why: `${to} may use these entries from now on.`,
          }
        : {
            label: entriesText(entries),
            title: `${from} sends ${to} ${entriesText(entries)}`,
            says: `${inTerm} After entry ${index}, of term ${logTerm}, comes ${entriesText(entries)}. Everything up to entry ${commit} is committed.`,
            why: `The leader has something that ${to} lacks. ${to} takes it only if its own entry ${index} is the same: so equal logs stay equal.`,
          };
    case 'append-reply':
      return refused
        ? {
            label: 'something is missing',
            title: `${from} cannot use what ${to} sent`,
            says: `${inTerm} My entry ${index} is another one, or missing.`,
            why: `The leader will go further back, until both logs agree.`,
          }
        : {
            label: 'I have it',
            title: `${from} has everything up to entry ${index}`,
            says: `${inTerm} My log is like yours up to entry ${index}, and safe on my disk.`,
            why: `The leader counts: what a majority has is committed.`,
          };
    case 'heartbeat':
      if (refused) {
        return {
          label: '',
          title: `${from} suggests to ${to} that the group rests`,
          says: `${inTerm} You have everything, and nobody wants anything.`,
          why: `An idle group sends no heartbeats. The next request wakes it.`,
        };
      }
      return {
        label: '',
        title: `${from} tells ${to} that it still leads`,
        says: `${inTerm} I am here.`,
        why: `${to} begins to wait anew. A follower that waits in vain stands for election.`,
      };
    case 'heartbeat-reply':
      if (refused)
        return { label: '', title: `${from} agrees to rest`, says: inTerm, why: 'Once all agree, all are silent.' };
      return {
        label: '',
        title: `${from} answers ${to}`,
        says: `${inTerm} So am I.`,
        why: `A leader that a majority no longer answers steps down.`,
      };
    case 'read-check':
      return {
        label: 'do I still lead?',
        title: `${from} asks ${to} whether it still leads`,
        says: `${inTerm} Have you heard of a later term?`,
        why: `A read waits for this heartbeat. If another server leads by now, the data of ${from} may be stale.`,
      };
    case 'read-check-reply':
      return {
        label: 'yes',
        title: `${from} confirms that ${to} leads`,
        says: `${inTerm} I still follow you.`,
        why: `Once a majority has confirmed it, ${to} answers the read.`,
      };
    case 'snapshot':
      return {
        label: 'a copy of the data',
        title: `${from} sends ${to} a copy of all data`,
        says: `${inTerm} This is the state after entry ${index}.`,
        why: `The log no longer begins early enough for ${to}.`,
      };
    case 'hand-over':
      return {
        label: 'take over',
        title: `${from} asks ${to} to lead`,
        says: `${inTerm} Stand for election now.`,
        why: `Leadership is moved on purpose, without waiting for anything to fail.`,
      };
    case 'other':
      return { label: '', title: `${from} writes to ${to}`, says: inTerm, why: '' };
  }
}

function entriesText(entries: readonly LoggedEntry[]): string {
  const [first] = entries;
  if (first === undefined) return '';
  return entries.length === 1 ? `“${first.text}”` : `${entries.length} entries`;
}
