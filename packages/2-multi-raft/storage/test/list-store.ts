import type { GroupWrite, LogStore } from '../src/index.js';
import { MemoryLogEngine } from '../src/memory.js';

/** A correct store, whose disk is a list of writes. */
export function listStore(disk: GroupWrite[]): LogStore {
  return {
    durability: 'power',
    write: (writes) => void disk.push(...writes),
    async read() {
      const log = new MemoryLogEngine();
      await log.recover();
      for (const write of disk) await log.append([write]);
      return log.contents().toReversed();
    },
  };
}
