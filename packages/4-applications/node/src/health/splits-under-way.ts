import type { NodeReport } from '@flotilla/client';
import { byteSize } from '../log/byte-size.js';
import { latestReport } from './known-nodes.js';

type SplitCopy = NonNullable<NodeReport['splitCopies']>[number];

/** A split, from its first copy to its end. `begun`: group 0 has it, and no copy is left to wait for. */
export type SplitUnderWay = SplitCopy | { readonly group: number; readonly child: number; readonly step: 'begun' };

const STEPS: readonly SplitCopy['step'][] = ['copying', 'ready', 'founding'];

/** Ascending by group. A split on disk is as far as the slowest of its copies. */
export function splitsUnderWay(reports: readonly NodeReport[]): readonly SplitUnderWay[] {
  const begun = latestReport(reports.filter(({ splits }) => splits !== undefined))?.splits ?? [];
  const slowestLast = reports
    .flatMap(({ splitCopies = [] }) => splitCopies)
    .toSorted((a, b) => STEPS.indexOf(b.step) - STEPS.indexOf(a.step) || b.copiedBytes - a.copiedBytes);
  const all: SplitUnderWay[] = [...begun.map((split) => ({ ...split, step: 'begun' as const })), ...slowestLast];
  return [...new Map(all.map((split) => [split.group, split])).values()].sort((a, b) => a.group - b.group);
}

/** How far a split is, in few words. */
export function splitStepText(split: SplitUnderWay): string {
  if (split.step === 'begun') return `handing over to group ${split.child}`;
  if (split.step === 'founding') return `founding group ${split.child}`;
  if (split.step === 'ready') return 'the copy is ready';
  const { copiedBytes, totalBytes } = split;
  // The total is an estimate, and data that changes is copied again.
  return `copying, ${byteSize(copiedBytes)}${copiedBytes < totalBytes ? ` of about ${byteSize(totalBytes)}` : ''}`;
}
