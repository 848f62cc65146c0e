import { median } from '../core/median.js';
import { aligned } from '../text/aligned.js';
import type { BatchShape, ClusterFigures, CommitRate, StorageFigures } from './browser-plan.js';
import { isOverBudget, type WeighedBundle } from './bundles.js';

const middle = (runs: readonly CommitRate[], field: keyof CommitRate): number => median(runs.map((run) => run[field]));
const times = (ours: number, theirs: number | undefined): string =>
  theirs === undefined ? '-' : (ours / theirs).toFixed(2);

/** The rates of all engines. Our engines also have their ratio to the direct writes with the same shape. */
export function storageTable(figures: readonly StorageFigures[]): readonly string[] {
  const rows = figures.map(({ engine, shape, runs }) => {
    const { groups, entries, outstanding } = shape;
    const rate = middle(runs, 'perSecond');
    const raws = figures.filter((other) => other.engine === `raw ${engine}` && isSameBatch(other.shape, shape));
    // A flushed write to a file blocks, so there is only one at a time.
    const raw = raws.find((other) => other.shape.outstanding === outstanding) ?? raws[0];
    return [
      engine,
      `${groups}x${entries}`,
      String(outstanding),
      rate.toFixed(0),
      (rate * groups * entries).toFixed(0),
      middle(runs, 'p50').toFixed(1),
      middle(runs, 'p99').toFixed(1),
      engine.startsWith('raw') ? '' : times(rate, raw && middle(raw.runs, 'perSecond')),
    ];
  });
  return [
    'durable batches (groups x entries of 256 B) in a worker; ratio to writing the same bytes directly',
    ...aligned([['engine', 'batch', 'concurrent', 'batches/s', 'entries/s', 'p50 ms', 'p99 ms', 'ratio'], ...rows]),
  ];
}

function isSameBatch(raw: BatchShape, { groups, entries }: BatchShape): boolean {
  return raw.groups === groups && raw.entries === entries;
}

/** Puts through a cluster of three nodes, compared with the strict transactions of a single worker. */
export function clusterTable(
  figures: readonly ClusterFigures[],
  storage: readonly StorageFigures[],
): readonly string[] {
  const raw = storage.find(({ engine, shape }) => {
    return engine === 'raw indexeddb' && shape.groups * shape.entries === 1 && shape.outstanding === 1;
  });
  const rows = figures.map(({ clients, runs }) => [
    String(clients),
    middle(runs, 'perSecond').toFixed(0),
    middle(runs, 'p50').toFixed(1),
    middle(runs, 'p99').toFixed(1),
    times(middle(runs, 'perSecond'), raw && middle(raw.runs, 'perSecond')),
  ]);
  return [
    'durable puts of 256 B through three nodes in three workers, 8 groups, IndexedDB; ratio to direct strict transactions, 1x1, one at a time',
    ...aligned([['clients', 'puts/s', 'p50 ms', 'p99 ms', 'ratio'], ...rows]),
  ];
}

/** The sizes of the bundles for browsers, in KiB. */
export function bundleTable(bundles: readonly WeighedBundle[]): readonly string[] {
  const kib = (bytes: number): string => (bytes / 1_024).toFixed(1);
  return [
    'bundles for browsers, KiB; the budget applies to gzip',
    ...aligned([
      ['bundle', 'minified', 'gzip', 'brotli', 'budget'],
      ...bundles.map((bundle) => [
        bundle.name,
        ...[bundle.minified, bundle.gzip, bundle.brotli].map(kib),
        bundle.budget === undefined ? '-' : `${kib(bundle.budget)}${isOverBudget(bundle) ? ' EXCEEDED' : ''}`,
      ]),
    ]),
  ];
}
