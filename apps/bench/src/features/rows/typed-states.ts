import type { Feature, Job, Trial } from '../feature.js';
import { GET, PUT } from '../floors.js';
import { listsOf } from '../inputs.js';
import type { Scan, tables } from '../member/typed-code.js';
import { repeat } from '../repeat.js';

const STATE = { unit: 'call', input: 'items', sizes: [500, 20_000] } as const;
const SCANS: readonly Scan[] = ['filter', 'find', 'map', 'reduce', 'iteration'];
const CALLS = 100;
const ITEMS_IN_CALL = 500;

/** Adds the items from 0 to below `size` in several calls. */
function fillInSteps(size: number, fill: (from: number, to: number) => Promise<unknown>): Promise<number> {
  const step = (at: number): Promise<unknown> => fill(at * ITEMS_IN_CALL, Math.min(size, (at + 1) * ITEMS_IN_CALL));
  return repeat(Math.ceil(size / ITEMS_IN_CALL), step);
}

/** A row on a list of so many items as its size. Each trial has a list of its own, since some of them change it. */
function onList(name: string, floor: Job, work: (trial: Trial) => Promise<number>): Feature {
  return {
    ...STATE,
    name,
    floor,
    async prepare(trial) {
      const lists = listsOf(trial.cluster);
      await fillInSteps(trial.size, (from, to) => lists.of(trial.name).fill(to - from));
      trial.cleanup.defer(async () => {
        await lists.remove(trial.name);
      });
      return () => work(trial);
    },
  };
}

function onTable(kind: 'Map' | 'object'): Feature {
  return {
    ...STATE,
    name: `typed query, values of one ${kind}, client`,
    floor: GET,
    async prepare({ cluster, size }) {
      const all = cluster.client.machine<typeof tables>('tables');
      const key = await cluster.shared(`tables${size}`, (each) =>
        fillInSteps(size, (from, to) => all.of(each).fill(from, to)),
      );
      return () => repeat(CALLS, () => all.of(key).scan(kind));
    },
  };
}

export const TYPED_STATE_ROWS: readonly Feature[] = [
  onList('typed command, push, member', PUT, ({ cluster, name }) => cluster.member.call('addItems', name, CALLS)),
  onList('typed command, push, http', PUT, ({ cluster, name: key }) =>
    repeat(CALLS, () => cluster.http('POST', 'command', JSON.stringify({ machine: 'list', key, name: 'add' }))),
  ),
  onList('typed command, shift, client', PUT, ({ cluster, name }) =>
    repeat(CALLS, () => listsOf(cluster).of(name).rotate()),
  ),
  onList('typed command, change the middle item, client', PUT, ({ cluster, name, size }) =>
    repeat(CALLS, () =>
      listsOf(cluster)
        .of(name)
        .toggle(Math.floor(size / 2)),
    ),
  ),
  ...SCANS.flatMap((scan) => [
    onList(`typed query, ${scan}, client`, GET, ({ cluster, name }) =>
      repeat(CALLS, () => listsOf(cluster).of(name).scan(scan)),
    ),
    onList(`typed command, ${scan}, client`, PUT, ({ cluster, name }) =>
      repeat(CALLS, () => listsOf(cluster).of(name).scanAndStore(scan)),
    ),
  ]),
  onTable('Map'),
  onTable('object'),
];
