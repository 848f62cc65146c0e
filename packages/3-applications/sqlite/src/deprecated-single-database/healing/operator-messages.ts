import { FlotillaError } from '@flotilla/errors';
import type { CopyReport } from './copy-report.js';
import type { OwnDifference } from './differences.js';
import { Notes } from './notes.js';
import { type Copies, deviationAt } from './verdict.js';

/** Says that no copy counts, lists the copies of these members, and says how to choose one. */
export function undecided(
  difference: OwnDifference,
  own: CopyReport,
  copies: Copies,
  members: readonly number[],
): FlotillaError {
  const { version, reason } = difference;
  const results: number[] = [];
  const lineOf = (member: number): string => {
    const copy = copies.get(member);
    if (copy === undefined) return `member ${member} does not answer, or runs an earlier release`;
    const deviation = deviationAt(version, copy);
    if (copy.isLost) return `member ${member} has lost its file`;
    if (deviation === undefined) return `member ${member} has not reached that write`;
    if (!results.includes(deviation)) results.push(deviation);
    const facts = [
      `has result ${results.indexOf(deviation) + 1}`,
      copy.difference?.version === version ? 'has stopped' : 'has passed that write',
      ...(copy.isDamaged ? ['is damaged'] : []),
      ...(copy.choices.includes(version) ? ['is chosen'] : []),
      `runs ${copy.runtime}`,
    ];
    return `member ${member} ${facts.join(', ')}. To keep its copy, create the file ${new Notes(copy.folder).pathOf('keep-copy', version)} there`;
  };
  const message = [
    `the replicas differ at write ${version}, and it is not known which copy is right: ${reason}.`,
    'This member stays stopped until more members answer, or you choose exactly one copy. The others then get that one.',
    ...members.map((member) => `- ${lineOf(member)}`),
  ].join('\n');
  return differ(message, own, reason);
}

/** Says that this replica goes on with another result than the one that a caller may have been told. */
export function wentOn({ version, author, reason }: OwnDifference, own: CopyReport): FlotillaError {
  const message =
    `the replicas differ at write ${version}: ${reason}. The result of this member counts, ` +
    `so a caller of ${author === undefined ? 'another member' : `member ${author}`} may have got a wrong answer`;
  return differ(message, own, reason);
}

function differ(message: string, { folder }: CopyReport, reason: string): FlotillaError {
  return new FlotillaError('StorageCorrupt', { message, details: { path: folder, offset: 0, reason } });
}

/** A member needs this copy, but the one that differed from it is away or has lost its file. */
export function objectorIsGone(version: number, notes: Notes): FlotillaError {
  const reason = `another copy had another result of write ${version}, and is away or lost`;
  const message =
    `this copy is sent to no other member: ${reason}. Start any member that is away. ` +
    `If this copy is right, or the only one left, create the file ${notes.pathOf('keep-copy', version)}`;
  return new FlotillaError('StorageCorrupt', { message, details: { path: notes.folder, offset: 0, reason } });
}
