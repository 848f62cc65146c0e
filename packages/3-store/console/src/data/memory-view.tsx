import type { VNode } from 'preact';
import type { ConsoleStatus } from '../page/console-data.js';
import { sizeText } from './shown-text.js';

const QUOTAS: Readonly<Record<string, string>> = {
  heap: 'Heap quota: leases, log entries and sessions',
  memory: 'Memory quota: all that Flotilla stores',
  data: 'Data quota: keys and values in memory (--quota-bytes)',
  visitors: 'Quota of visitors (--visitor-quota-bytes)',
};

const STATES = {
  room: 'There is free space. Quotas count the data in memory. They count neither files nor the rest of the process.',
  low: 'Memory runs low. Delete keys, or give the server more.',
  exceeded: 'The quota is used up: writes that add data are refused.',
} as const;

/** How much of each quota this server's data takes. */
export function MemoryView({ memory }: { readonly memory: NonNullable<ConsoleStatus['memory']> }): VNode {
  return (
    <section class="card" aria-label="Memory">
      <h2>Memory quotas of this server</h2>
      <p class={memory.state === 'room' ? 'note' : 'failure'}>
        {memory.quotas.length === 0 ? 'It has no quota.' : STATES[memory.state]}
      </p>
      <div class="quotas">
        {memory.quotas.map(({ quota, used, limit }) => (
          <label key={quota}>
            {QUOTAS[quota] ?? quota}
            <meter value={used} max={limit} low={0.8 * limit} high={0.99 * limit} optimum={0} />
            <span class="note">
              {sizeText(used)} of {sizeText(limit)}
            </span>
          </label>
        ))}
      </div>
    </section>
  );
}
