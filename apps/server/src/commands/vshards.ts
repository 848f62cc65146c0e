import { VSHARD_COUNT } from '@flotilla/routing';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Command, Option } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { json, warn } from '../output/print.js';
import { type Cell, NO_LEADER, printTable, sizeCell } from '../output/table.js';
import { type VshardFigure, vshardFigures } from '../top/vshard-figures.js';

const SORTS = {
  requests: ({ requestsPerSecond }: VshardFigure): number => requestsPerSecond,
  bytes: ({ bytes, fileBytes }: VshardFigure): number => (bytes ?? 0) + (fileBytes ?? 0),
  keys: ({ keys }: VshardFigure): number => keys ?? 0,
};

interface VshardsOptions extends ConnectionOptions {
  readonly sort: keyof typeof SORTS;
  readonly limit: number;
  readonly group?: number;
  readonly intervalMs: number;
}

/** `flotilla vshards`: the busiest or the largest vShards. */
export function vshardsCommand(): Command {
  return clusterCommand('vshards', 'show the busiest or the largest vShards')
    .addOption(
      new Option('--sort <by>', 'what comes first; bytes counts memory and files')
        .choices(Object.keys(SORTS))
        .default('requests'),
    )
    .option('--limit <count>', 'how many to show', wholeNumber(1, VSHARD_COUNT), 20)
    .option('--group <id>', 'only the vShards of this group', wholeNumber(1))
    .option('--interval-ms <ms>', 'time over which requests are counted', wholeNumber(100, 3_600_000), 1_000)
    .action(async (options: VshardsOptions) => {
      const { group, limit, intervalMs } = options;
      const { vshards: all, missing } = await withClient(options, async (client) => {
        if (group !== undefined && !client.layout.groups.includes(group))
          throw new NotFound(`there is no group ${group}`);
        return await vshardFigures(client, systemRuntime, intervalMs);
      });
      const figureOf = SORTS[options.sort];
      const vshards = all
        .filter((figure) => group === undefined || figure.group === group)
        .sort((a, b) => figureOf(b) - figureOf(a) || SORTS.bytes(b) - SORTS.bytes(a))
        .slice(0, limit);
      if (options.json === true) return json({ vshards, missing });
      const hasFiles = all.some(({ keys, fileBytes }) => keys !== null && fileBytes !== 0);
      printTable(
        ['VSHARD', 'GROUP', 'LEADER', 'REQUESTS/S', 'KEYS', 'MEMORY', ...(hasFiles ? ['FILES'] : [])],
        vshards.map((figure) => row(figure, hasFiles)),
      );
      for (const { server, reason } of missing) warn(`the figures lack ${server}: ${reason}`);
    });
}

function row(
  { vshard, group, leader, requestsPerSecond, keys, bytes, fileBytes }: VshardFigure,
  hasFiles: boolean,
): Cell[] {
  const sizes = hasFiles ? [bytes, fileBytes] : [bytes];
  return [vshard, group, leader ?? NO_LEADER, requestsPerSecond, keys ?? '?', ...sizes.map(sizeCell)];
}
