import type { ConfState, ProgressStatus } from '@flotilla/raft-core';
import { hexId, idSet, progressStateName } from './names.js';

/** `voters=(1 2 3)&&(1) learners=(4) learners_next=(5) autoleave` */
export function describeConfiguration(configuration: ConfState): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration;
  let text = `voters=${idSet(voters)}`;
  if (votersOutgoing.length > 0) text += `&&${idSet(votersOutgoing)}`;
  if (learners.length > 0) text += ` learners=${idSet(learners)}`;
  if (learnersNext.length > 0) text += ` learners_next=${idSet(learnersNext)}`;
  if (autoLeave) text += ' autoleave';
  return text;
}

/**
 * A bar chart of the voters' indexes. The length of a bar is the number of voters with a lower index; `?` marks a voter
 * that has not answered.
 */
export function describeMajority(voters: readonly number[], acked: ReadonlyMap<number, number>): string {
  if (voters.length === 0) return '<empty majority quorum>';
  const indexes = voters.map((voter) => acked.get(voter) ?? 0);
  const width = voters.length;
  const rows = voters
    .toSorted((a, b) => a - b)
    .map((voter) => {
      const index = acked.get(voter) ?? 0;
      const behind = indexes.filter((other) => other < index).length;
      const bar = acked.has(voter) ? `${'x'.repeat(behind)}>`.padEnd(width + 1) : '?'.padEnd(width + 1);
      return `${bar} ${String(index).padStart(5)}    (id=${hexId(voter)})\n`;
    });
  return `${' '.repeat(width)}    idx\n${rows.join('')}`;
}

/** `StateReplicate match=14 next=17 paused inflight=2[full]` */
export function describeProgress(progress: ProgressStatus): string {
  const { state, match, next, learner, paused, pendingSnapshot, recentActive, inflight, inflightFull } = progress;
  let text = `${progressStateName(state)} match=${match} next=${next}`;
  if (learner) text += ' learner';
  if (paused) text += ' paused';
  if (pendingSnapshot > 0) text += ` pendingSnap=${pendingSnapshot}`;
  if (!recentActive) text += ' inactive';
  if (inflight > 0) text += ` inflight=${inflight}${inflightFull ? '[full]' : ''}`;
  return text;
}

/** One line per peer, such as `2: StateProbe match=0 next=11`. */
export function describeProgressOfAll(all: readonly ProgressStatus[]): string {
  return all.map((progress) => `${progress.id}: ${describeProgress(progress)}\n`).join('');
}
