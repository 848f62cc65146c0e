import { STATE_PAGE, type StateChunk, statePageKey } from '../format/machine-entries.js';
import type { IndexEntries } from './index-entries.js';

/** The chunks of the snapshot of a group, one page at a time. */
export function* statePages(entries: IndexEntries, group: number): Generator<readonly StateChunk[], void, undefined> {
  for (let number = 0; ; number++) {
    const page = entries.get(statePageKey(group, number), STATE_PAGE);
    if (page === undefined) return;
    yield page;
  }
}
