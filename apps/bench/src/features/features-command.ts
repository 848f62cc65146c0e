import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { repository } from '@flotilla/fleet';
import type { Flags, Measurement } from '../figures/measurement.js';
import { fieldOf, ratioOf, spreadOf } from '../figures/spread.js';
import { cellText, type Row, type Table, tableText } from '../figures/table.js';
import { chosenRows } from './choice.js';
import { Cluster } from './cluster.js';
import type { Feature } from './feature.js';
import { GET, PUT, PUTS } from './floors.js';
import { hasRelease, sideIn } from './side.js';
import { type Cost, runTrial } from './trial.js';

export const FEATURES: Measurement = {
  name: 'features',
  description: `Measures each feature and interface on a small and a large input, beside a floor. It needs Linux.
--only chooses the rows whose names have one of its phrases, such as "scan,new tenant". --scale multiplies the sizes.
The times are those on the first of --runtimes. A second runtime, and the built clone of --beside, add ratios.
--profile names a folder for profiles of the large trials, on Node.`,
  flags: { runtimes: 'node,deno', only: '', scale: '1', rounds: '1', beside: '', profile: '' },
  measure,
};

const NOTE = 'Times are in µs for one unit. Two figures in a cell are those of the small and of the large input.';
const RUNTIME_NAMES = { node: 'Node', deno: 'Deno' } as const;

/** The trials of one side in one row. A side that lacks the feature has none. */
type Costs = Record<'small' | 'large', Cost[]>;

/** The name of a ratio in the table, and the sides whose times it divides. */
interface Ratio {
  readonly name: string;
  readonly of: Cluster;
  readonly to: Cluster;
}

/** The clusters that take turns. The table has the times of `main`. */
interface Sides {
  readonly main: Cluster;
  readonly all: readonly Cluster[];
  readonly ratios: readonly Ratio[];
}

async function measure(flags: Flags): Promise<Table> {
  const features = chosenRows(flags.text('only'), flags.number('scale'));
  const [rounds, profiles] = [flags.number('rounds'), flags.text('profile')];
  if (profiles !== '') await mkdir(profiles, { recursive: true });
  // Each member pipes its errors there.
  process.stderr.setMaxListeners(0);
  await using cleanup = new AsyncDisposableStack();
  const sides = await startSides(flags, cleanup);
  const [rows, failures]: [Row[], string[]] = [[], []];
  for (const [at, feature] of features.entries()) {
    const profile = profiles === '' ? undefined : resolve(profiles, feature.name.replaceAll(/\W+/g, '-'));
    // The table takes many minutes, and a run that is interrupted should keep its results.
    const showProgress = (text: string): boolean => process.stderr.write(`${at + 1} of ${features.length}: ${text}\n`);
    try {
      const costs = await takeTurns(feature, sides, rounds, profile);
      const row = rowOf(feature, sides, costs, await floorOf(feature, sides));
      rows.push(row);
      showProgress(Object.values(row).map(cellText).join(' | '));
    } catch (error) {
      failures.push(`The row "${feature.name}" failed: ${String(error)}`);
      showProgress(String(error));
      // A member ends when a call of its own fails.
      for (const cluster of sides.all) await cluster.kill().then(() => cluster.restart());
    }
  }
  if (failures.length > 0) throw new Error(tableText({ rows, notes: failures }, { pad: true }));
  return { rows, notes: [NOTE] };
}

async function startSides(flags: Flags, cleanup: AsyncDisposableStack): Promise<Sides> {
  const [first = 'node', second] = flags.choices('runtimes', ['node', 'deno']);
  if (first === 'deno' && flags.text('profile') !== '')
    throw new RangeError('--profile needs node as the first runtime');
  const all: Cluster[] = [];
  const start = async (clone: string, runtime: typeof first): Promise<Cluster> => {
    const cluster = cleanup.use(await Cluster.start(await sideIn(clone, runtime), { runs: 'application' }));
    for (const warmUp of [PUTS, PUTS, PUT, GET]) await runTrial(warmUp, cluster, 1);
    all.push(cluster);
    return cluster;
  };
  const main = await start(repository, first);
  const ratios: Ratio[] = [];
  if (flags.text('beside') !== '') {
    const other = await start(flags.text('beside'), first);
    ratios.push({ name: `÷ ${other.side.version}`, of: main, to: other });
  }
  if (second !== undefined) {
    const name = `${RUNTIME_NAMES[second]} ÷ ${RUNTIME_NAMES[first]}`;
    ratios.push({ name, of: await start(repository, second), to: main });
  }
  return { main, all, ratios };
}

async function takeTurns(
  feature: Feature,
  sides: Sides,
  rounds: number,
  profile?: string,
): Promise<Map<Cluster, Costs>> {
  const { ownCluster, since, sizes } = feature;
  const run = async (shared: Cluster, size: number, path?: string): Promise<Cost> => {
    await using own = ownCluster && (await Cluster.start(shared.side, ownCluster));
    return await runTrial(feature, own ?? shared, size, shared === sides.main ? path : undefined);
  };
  const able = sides.all.filter(({ side }) => hasRelease(side, since));
  const costs = new Map(able.map((cluster): [Cluster, Costs] => [cluster, { small: [], large: [] }]));
  if (ownCluster === undefined) for (const cluster of able) await run(cluster, sizes[0]);
  for (let round = 0; round < rounds; round++)
    for (const [cluster, { small }] of costs) small.push(await run(cluster, sizes[0]));
  for (let round = 0; round < rounds; round++)
    for (const [cluster, { large }] of costs) large.push(await run(cluster, sizes[1], profile));
  return costs;
}

/** The other sides run the floor too, so that all have done the same puts and gets, and are equally warm. */
async function floorOf({ floor, sizes }: Feature, { main, all }: Sides): Promise<Cost> {
  const cost = await runTrial(floor, main, sizes[1]);
  for (const other of all) if (other !== main) await runTrial(floor, other, sizes[1]);
  return cost;
}

function rowOf(feature: Feature, { main, ratios }: Sides, costs: ReadonlyMap<Cluster, Costs>, floor: Cost): Row {
  const timesOf = (cluster: Cluster, size: keyof Costs, time: keyof Cost): number[] =>
    fieldOf(costs.get(cluster)?.[size] ?? [], time);
  const median = (size: keyof Costs, time: keyof Cost): number =>
    spreadOf(timesOf(main, size, time))?.median ?? Number.NaN;
  const ratioText = ({ of, to }: Ratio, time: keyof Cost): string =>
    bothText((size) => ratioOf(timesOf(of, size, time), timesOf(to, size, time))?.median);
  const ratioCells = ratios.flatMap((ratio): [string, string][] => [
    [`wall ${ratio.name}`, ratioText(ratio, 'wall')],
    [`CPU ${ratio.name}`, ratioText(ratio, 'cpu')],
  ]);
  return {
    feature: feature.name,
    input: `${feature.sizes.map(cellText).join(' → ')} ${feature.input}`,
    unit: feature.unit,
    wall: bothText((size) => median(size, 'wall')),
    CPU: bothText((size) => median(size, 'cpu')),
    growth: median('large', 'wall') / median('small', 'wall'),
    floor: feature.floor.name,
    'floor wall': floor.wall,
    '× floor': median('large', 'wall') / floor.wall,
    ...Object.fromEntries(ratioCells),
  };
}

function bothText(figureOf: (size: keyof Costs) => number | undefined): string {
  const figures = [figureOf('small'), figureOf('large')];
  return figures.includes(undefined) ? cellText(null) : figures.map(cellText).join(' → ');
}
