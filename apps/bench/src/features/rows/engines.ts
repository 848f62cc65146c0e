import type { Cluster } from '../cluster.js';
import type { Feature, Job } from '../feature.js';
import { PUTS, SELECT } from '../floors.js';
import type { CounterUse } from '../member/member.js';

const CALLS = 5_000;

/** A row on an engine with so many counters as its size. */
function onCounters(
  name: string,
  unit: string,
  floor: Job,
  work: (cluster: Cluster, size: number) => Promise<number>,
): Feature {
  return {
    name: `engine on disk, ${name}, member`,
    unit,
    input: 'counters',
    sizes: [1_000, 20_000],
    floor,
    ownCluster: { runs: 'engine' },
    async prepare({ cluster, size }) {
      await cluster.member.call('useCounters', 'call', size, size);
      // The members are new, and so must warm up here.
      await work(cluster, size);
      return () => work(cluster, size);
    },
  };
}

function calling(use: CounterUse): Feature {
  return onCounters(use, 'call', PUTS, ({ member }, size) => member.call('useCounters', use, size, CALLS));
}

export const ENGINE_ROWS: readonly Feature[] = [
  calling('call'),
  { ...calling('call with an idempotency key'), since: '0.12.0' },
  calling('query'),
  { ...onCounters('queryAll', 'counter', SELECT, ({ member }) => member.call('listCounters')), since: '0.12.0' },
];
