import { type ChangedFile, ChangeEncoder, type Chunk, type FileShape, type Run } from '@flotilla/tenants/internal';

/** A `Run` whose calls block. */
export interface EngineRun extends Omit<Run, 'nextChunk'> {
  nextChunk(): Chunk;
}

export const NO_CHANGE: EngineRun = {
  outcomes: [],
  first: undefined,
  writtenPages: 0,
  nextChunk() {
    throw new Error('a run without a change has no chunks');
  },
  [Symbol.dispose]: () => undefined,
};

/** @param encoded Called after the last chunk, with the new shape of the file if it differs at all */
export function runOf(changed: ChangedFile & Disposable, encoded: (after: FileShape | undefined) => void): EngineRun {
  try {
    const encoder = new ChangeEncoder(changed);
    const first = encoder.next();
    const isSame = first.after !== undefined && !encoder.hasChanged;
    const noted = (chunk: Chunk): Chunk => {
      if (chunk.after !== undefined) encoded(isSame ? undefined : chunk.after);
      return chunk;
    };
    noted(first);
    return {
      outcomes: [],
      first: isSame ? undefined : first,
      writtenPages: changed.written.length,
      nextChunk: () => noted(encoder.next()),
      [Symbol.dispose]: () => changed[Symbol.dispose](),
    };
  } catch (error) {
    changed[Symbol.dispose]();
    throw error;
  }
}
