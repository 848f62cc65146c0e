import { setTimeout as delay } from 'node:timers/promises';
import { runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { LocalServers } from '../processes/local-servers.js';
import { until } from '../processes/until.js';
import { keyOf } from '../puts/stores.js';
import type { LoopPauses } from './loop-pauses.js';

export const EVENT_LOOP: Measurement = {
  name: 'event-loop',
  description:
    'Measures how long a timer in a server has to wait while clients write, for several numbers of stored keys.',
  flags: { keys: '10000,100000,1000000', clients: '256', seconds: '5' },
  measure,
};

const VALUE = new Uint8Array(256);
const FILLING_CLIENTS = 2_048;

async function measure(flags: Flags): Promise<Table> {
  const [sizes, clients, seconds] = [flags.numbers('keys'), flags.number('clients'), flags.number('seconds')];
  await using servers = await LocalServers.start();
  await using client = await servers.connect();
  await runLoad(clients, delay(2_000), (number) => client.put(keyOf(number, Math.min(...sizes)), VALUE));
  const rows: Row[] = [];
  let stored = 0;
  for (const keys of sizes.toSorted((a, b) => a - b)) {
    const filled = until('all keys are stored', () => stored >= keys);
    await runLoad(FILLING_CLIENTS, filled, () => (stored < keys ? client.put(`key-${stored++}`, VALUE) : filled));
    const watched = Promise.all(servers.processes.map((server) => server.call('watchLoop', seconds)));
    const load = await runLoad(clients, watched, (number) => client.put(keyOf(number, keys), VALUE));
    const pauses = await watched;
    const highest = (field: keyof LoopPauses): number => Math.max(...pauses.map((each) => each[field]));
    rows.push({
      keys,
      'puts per s': load.perSecond,
      'p99 CPU ms': highest('p99Cpu'),
      'worst CPU ms': highest('worstCpu'),
      'worst CPU ms without GC': highest('worstCodeCpu'),
      'worst wait ms': highest('worst'),
    });
  }
  return { rows, notes: [] };
}
