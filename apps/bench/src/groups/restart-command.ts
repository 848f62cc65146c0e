import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { elapsedMs, medianOf } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { Members } from './members.js';

export const RESTART: Measurement = {
  name: 'restart',
  description: `Measures how long a killed node takes to open its log and apply all entries, in turns with reading its files into
memory. The files are in the system's cache for both.`,
  flags: { entries: '10000,100000,1000000', runs: '3' },
  measure,
};

const NEVER = Number.MAX_SAFE_INTEGER;
const NO_SNAPSHOTS = {
  policy: { entriesMax: NEVER, bytesMax: NEVER, keepEntries: 0, keepBytes: 0 },
  nodeBytesMax: NEVER,
  nodeEntriesMax: NEVER,
};

async function measure(flags: Flags): Promise<Table> {
  const rows: Row[] = [];
  for (const entries of flags.numbers('entries')) {
    await using members = await Members.start(1, { snapshotting: NO_SNAPSHOTS });
    await members.growTo(1);
    await members.process(1).call('fill', entries);
    const runs: Record<'read' | 'restart', number>[] = [];
    for (let run = 0; run < flags.number('runs'); run++) {
      await members.kill(1);
      const node = members.process(1);
      // The first answer shows that Node has loaded the program.
      await node.call('liveBytes');
      const read = await elapsedMs(() => readAll(members.folder));
      const restart = await elapsedMs(() =>
        node.call('start').then(() => node.call('reached', 'appliedIndex', entries)),
      );
      runs.push({ read, restart });
    }
    const [restart, read] = [medianOf(runs, 'restart'), medianOf(runs, 'read')];
    rows.push({ entries, 'restart ms': restart, 'read ms': read, ratio: restart / read });
  }
  return { rows, notes: [] };
}

async function readAll(folder: string): Promise<readonly Uint8Array[]> {
  const contents: Uint8Array[] = [];
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (entry.isFile()) contents.push(await readFile(join(entry.parentPath, entry.name)));
  }
  return contents;
}
