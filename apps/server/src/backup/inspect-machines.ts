import { decode, sum } from '@flotilla/bytes/internal';
import { ACCESS_STATE } from '@flotilla/cluster/internal';
import { printable } from '@flotilla/node/internal';
import type { MachineSource } from '@flotilla/node/internal/server';
import { byteSize } from '../output/numbers.js';
import { json, line } from '../output/print.js';
import { printTable } from '../output/table.js';
import { accessJson, accessText } from './backup-access.js';
import { exactnessText } from './backup-exactness.js';
import { pointJson, pointLines, type PointOptions, withPointProgress } from './backup-point.js';
import { statesText } from './backup-text.js';

/** `flotilla backup inspect` for a point of a cluster of state machines over bytes. */
export async function inspectMachines(source: MachineSource, options: PointOptions): Promise<void> {
  const { head, states, access: stored } = source.machines;
  const { clusterId, software, replicationFactor } = head;
  const [time, totalBytes] = [new Date(head.time).toISOString(), sum(states, ({ bytes }) => bytes)];
  await withPointProgress(source, options, async (onProgress) => {
    let doneBytes = 0;
    for (const state of states) {
      for await (const { length } of state.read())
        onProgress({ stage: 'reading', doneBytes: (doneBytes += length), totalBytes });
    }
  });
  const access = stored && decode(ACCESS_STATE, stored);
  const groups = states.map(({ group, index, bytes }) => ({ group, index, bytes }));
  if (options.json === true) {
    const origin = { clusterId, time, software, replicationFactor };
    const content = { kind: 'machines', exactness: 'exact', bytes: totalBytes, groups, access: accessJson(access) };
    return json({ ...origin, ...content, ...pointJson(source) });
  }
  for (const text of pointLines(source)) line(text);
  line(`Backup of cluster ${clusterId}`);
  line(`begun at ${time} by Flotilla ${printable(software)}`);
  line(`${statesText(source.machines)}; every checksum is right`);
  line(exactnessText('exact'));
  if (access !== undefined) line(accessText(access));
  line('');
  printTable(
    ['GROUP', 'INDEX', 'SIZE'],
    groups.map(({ group, index, bytes }) => [group, index, byteSize(bytes)]),
  );
}
