import { sizeText } from '../data/shown-text.js';
import type { ConsoleStatus } from './console-data.js';

/** How far each split is, as one server knows it: by its own copy, and without one by what has begun. */
export function splitStates({
  splits = [],
  splitCopies = [],
}: Pick<ConsoleStatus, 'splits' | 'splitCopies'>): readonly { readonly group: number; readonly state: string }[] {
  const states = new Map(splits.map(({ group, child }) => [group, `splitting off group ${child}`]));
  for (const copy of splitCopies) states.set(copy.group, `splitting: ${copyText(copy)}`);
  return Array.from(states, ([group, state]) => ({ group, state }));
}

function copyText({ child, step, copiedBytes, totalBytes }: NonNullable<ConsoleStatus['splitCopies']>[number]): string {
  if (step === 'founding') return `founding group ${child}`;
  if (step === 'ready') return 'the copy on this server is ready';
  // The total is an estimate, and data that changes is copied again.
  return `copying, ${sizeText(copiedBytes)}${copiedBytes < totalBytes ? ` of about ${sizeText(totalBytes)}` : ''}`;
}
