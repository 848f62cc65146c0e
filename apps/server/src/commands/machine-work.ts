import { type FlotillaClient, type ListWorkOptions, NO_KEY, type WorkItem } from '@flotilla/client';
import { listWork, WORK_STATES } from '@flotilla/client/internal/machine';
import { invalidArgument } from '@flotilla/errors/internal';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { type Command, Option } from 'commander';
import { chosenKey } from '@flotilla/protocol/internal';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { FORMER_FAILED_TIMERS } from '../migrations/former-data.js';
import { json, line, stdoutDrained, warn } from '../output/print.js';
import { itemText, MACHINE_HELP } from './machine-text.js';

type WorkOptions = ConnectionOptions &
  Pick<ListWorkOptions, 'state' | 'prefix' | 'name'> & {
    readonly timerOf?: string | true;
    readonly timers?: boolean;
    readonly force?: boolean;
  };

type Selected = Pick<WorkItem, 'key' | 'id' | 'awaitsCode' | 'mayBeCancelled'>;

const ORDERS_IN_FLIGHT = 64;

const PREFIX_HELP = 'only of the instances whose keys begin like this';
const NAME_HELP = 'for the effect or the command with this name';

/** `flotilla machine work`, `retry` and `drop`. */
export function workCommands(): Command[] {
  return [
    listCommand(),
    orderCommand(
      'retry',
      'retried',
      'run failed timers now, or effects or messages that pause, are parked, or have failed',
    ).option(
      '--force',
      'run work without the arguments for which the code has no parameter; ' +
        `also retry the ${FORMER_FAILED_TIMERS.name}`,
    ),
    orderCommand('drop', 'dropped', 'delete timers, or end effects or messages and run their failed commands'),
  ];
}

function listCommand(): Command {
  return clusterCommand(
    'work',
    'print the failed timers, and the effects and messages that wait, are parked, or have failed',
  )
    .argument('[machine]', `${MACHINE_HELP} (default: all machines)`)
    .addOption(
      new Option('--state <state>', 'only those in this state (default: all but handled)').choices(WORK_STATES),
    )
    .option('--timers', 'only the timers that have failed or are set aside')
    .option('--name <name>', `only the work ${NAME_HELP}`)
    .option('--prefix <text>', PREFIX_HELP)
    .action((machine: string | undefined, options: WorkOptions) =>
      withClient(options, async (client) => {
        for await (const item of workIn(client, machine, options)) {
          if (options.json === true) json(jsonFormOf({ ...item, key: item.key ?? null }));
          else line(`${item.machine}\t${printable(chosenKey(item.key) ?? '')}\t${itemText(item, item.state)}`);
          await stdoutDrained();
        }
      }),
    );
}

function orderCommand(order: 'retry' | 'drop', done: string, description: string): Command {
  const states = WORK_STATES.filter((state) => state !== 'handled');
  return clusterCommand(order, description)
    .argument('<machine>', MACHINE_HELP)
    .argument('[id]', 'the id of one, from flotilla machine work')
    .addOption(new Option('--state <state>', 'all in this state, in place of an id').choices(states))
    .option('--timers', 'all timers that have failed or are set aside, in place of an id')
    .option('--name <name>', `all work ${NAME_HELP}, in place of an id`)
    .option('--prefix <text>', PREFIX_HELP)
    .option('--timer-of [key]', 'the id is that of a timer of this instance, from flotilla machine work or show')
    .action(async (machine: string, id: string | undefined, options: WorkOptions) => {
      const { state, timers = false, name, timerOf, force = false } = options;
      if ((id === undefined) === (state === undefined && !timers && name === undefined))
        throw invalidArgument('id', 'give either an id, or any of --state, --timers and --name');
      if (timerOf !== undefined && id === undefined) throw invalidArgument('--timer-of', 'needs the id of a timer');
      const count = await withClient(options, async (client) => {
        const instances = client.machine(machine);
        const orderOne = (item: Selected): Promise<boolean> =>
          order === 'retry' ? instances.retryWork(item.key, item.id, { force }) : instances.dropWork(item.key, item.id);
        if (timerOf !== undefined)
          return Number(await orderOne({ key: timerOf === true ? NO_KEY : timerOf, id: id as string }));
        const items = await selected(workIn(client, machine, options), id);
        if (order === 'drop' || id !== undefined) return orderAll(items, orderOne);
        return force ? forceAll(items, orderOne) : orderAll(toRetry(items), orderOne);
      });
      if (id !== undefined && count === 0) {
        const [what, where] = timerOf === undefined ? ['failed timer, effect or message', 'work'] : ['timer', 'show'];
        const otherCause = force ? ', or the whole command of that timer is missing' : '';
        throw new NotFound(
          `the machine "${machine}" has no ${what} "${id}" to ${order}${otherCause}; see flotilla machine ${where}`,
        );
      }
      if (options.json === true) json({ [done]: count });
      else line(`${done} ${count}`);
    });
}

/** Leaves out what a retry of all should not touch without `--force`, and says so. */
function toRetry(items: readonly Selected[]): readonly Selected[] {
  const withCode = items.filter(({ awaitsCode }) => awaitsCode !== true);
  const safe = withCode.filter(({ mayBeCancelled }) => mayBeCancelled !== true);
  if (withCode.length < items.length) {
    warn(
      `timers that wait for their code are not retried: ${items.length - withCode.length}. ` +
        'If only a parameter is missing, --force runs them without that argument',
    );
  }
  if (safe.length < withCode.length) {
    const { name, advice } = FORMER_FAILED_TIMERS;
    warn(`${name} are not retried: ${withCode.length - safe.length}. ${advice}`);
  }
  return safe;
}

/** Like `orderAll`. It says how many timers stay set aside. */
async function forceAll(items: readonly Selected[], retry: (item: Selected) => Promise<boolean>): Promise<number> {
  let left = 0;
  const count = await orderAll(items, async (item) => {
    const isRetried = await retry(item);
    if (!isRetried && item.awaitsCode === true) left++;
    return isRetried;
  });
  if (left > 0) warn(`timers whose whole command is missing are not retried: ${left}`);
  return count;
}

/** Resolves to the number of items that were found. An instance takes one order at a time. */
export async function orderAll(
  items: readonly Selected[],
  order: (item: Selected) => Promise<boolean>,
): Promise<number> {
  const queues = Map.groupBy(items, ({ key }) => key).values();
  let found = 0;
  // The workers share one iterator, so each queue goes to one of them.
  const work = async (): Promise<void> => {
    for (const queue of queues) for (const item of queue) if (await order(item)) found++;
  };
  await Promise.all(Array.from({ length: ORDERS_IN_FLIGHT }, work));
  return found;
}

/** The list is read first. Otherwise a retried item that fails again would come up a second time. */
async function selected(work: AsyncIterable<WorkItem>, only: string | undefined): Promise<Selected[]> {
  const all = [];
  for await (const { key, id, dueAtMs, awaitsCode, mayBeCancelled } of work) {
    if (id === only && dueAtMs === undefined) return [{ key, id }];
    if (id === (only ?? id)) all.push({ key, id, awaitsCode, mayBeCancelled });
  }
  if (only !== undefined && all.length > 1)
    throw invalidArgument('id', `${all.length} instances have a timer with this id; name one with --timer-of KEY`);
  return all;
}

async function* workIn(
  client: FlotillaClient,
  machine: string | undefined,
  { state, name, prefix = '', timers = false }: WorkOptions,
): AsyncIterable<WorkItem> {
  const options = { prefix, ...(state !== undefined && { state }), ...(name !== undefined && { name }) };
  const work = machine === undefined ? listWork(client, undefined, options) : client.machine(machine).listWork(options);
  for await (const item of work) if (!timers || item.isCommand === true) yield item;
}
