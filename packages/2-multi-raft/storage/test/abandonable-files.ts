import { MemoryFiles } from '../src/memory.js';

/** A location for a conformance test, whose part is abandoned by a power cut. */
export function onMemoryFiles<Part, Args extends unknown[]>(
  open: (files: MemoryFiles, ...args: Args) => Promise<Part>,
): { open(...args: Args): Promise<Part>; abandon(): void; openHandles(): Promise<readonly string[]> } {
  let files = new MemoryFiles();
  return {
    open: (...args) => open(files, ...args),
    abandon: () => void (files = files.crash('none')),
    openHandles: async () => files.openHandles,
  };
}
