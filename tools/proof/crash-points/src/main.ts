import { Command, InvalidArgumentError, Option } from 'commander';
import { crashPoints } from './crash-points.js';
import { scenarioNamed } from './node/scenarios.js';
import { replay, type ReplayOptions } from './replay.js';
import { type Layer, Tally } from './report/tally.js';
import { SIZES } from './size.js';
import { sceneNamed } from './tenants/tenant-crashes.js';

const LAYERS: readonly Layer[] = ['storage', 'flips', 'node', 'tenants'];

interface CommandLine extends Omit<ReplayOptions, 'layer'> {
  readonly quick?: true;
  readonly full?: true;
  readonly only?: Layer;
}

const command = new Command('crash-points')
  .description(
    'Crashes replicas at every storage call and flips every byte of their files. Each replica must recover or refuse to start.',
  )
  .option('--quick', 'test a small sample (seconds)')
  .option('--full', 'test every state that can be enumerated (hours)')
  .option('--seed <number>', 'seed of the sample and of all random numbers', wholeNumber, 1)
  .addOption(new Option('--only <layer>', 'test one layer').choices(LAYERS))
  .option('--scenario <name>', 'test one scenario of the layer node or tenants')
  .optionsGroup('Repeat one state, with the options that a failure prints:')
  .option('--rounds <number>', 'rounds of the storage script', wholeNumber)
  .option('--node <name>', 'the computer that crashes, or all')
  .option('--call <number>', 'the storage call at which it crashes')
  .option('--event <number>', 'the event at which it crashes')
  .option('--when <moment>', 'before, during or after the call')
  .option('--choices <list>', 'what survives: none, all, process, or outcomes such as 0,1,1')
  .option('--second <number>', 'crash again after this many storage calls of the recovery', wholeNumber)
  .option('--replica <name>', 'the folder to damage')
  .option('--damage <name>', 'the damage, such as flip:log-0/segment-000001:512:4');

process.exitCode = await main(command.parse().opts<CommandLine>());

/** Returns the exit code: 1 if a state was not recovered, 2 for invalid options. */
async function main(options: CommandLine): Promise<number> {
  const { seed, only } = options;
  const tally = new Tally((line) => console.log(line));
  try {
    if ((options.call ?? options.event ?? options.damage) !== undefined) {
      if (only === undefined) throw new RangeError('to repeat one state, --only is required');
      await replay({ ...options, layer: only }, tally);
    } else {
      const size = SIZES[options.quick === true ? 'quick' : options.full === true ? 'full' : 'default'];
      const { scenario } = options;
      const chosen =
        scenario === undefined
          ? {}
          : only === 'tenants'
            ? { scenes: [sceneNamed(scenario)] }
            : { scenarios: [scenarioNamed(scenario)], scenes: [] };
      await crashPoints({ seed, size, layers: only === undefined ? LAYERS : [only], ...chosen }, tally);
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    console.error(error.message);
    return 2;
  }
  for (const line of tally.report()) console.log(line);
  console.log(tally.summary());
  return tally.unrecovered.length > 0 ? 1 : 0;
}

function wholeNumber(text: string): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 0) throw new InvalidArgumentError('Expected an integer of 0 or more.');
  return number;
}
