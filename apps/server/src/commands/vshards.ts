import { VSHARD_COUNT } from '@flotilla/routing';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Command, Option } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { byteSize } from '../output/numbers.js';
import { errorLine, json } from '../output/print.js';
import { type Cell, NO_LEADER, printTable } from '../output/table.js';
import { type VshardFigure, vshardFigures } from '../top/vshard-figures.js';

const SORT_FIELDS = { requests: 'requestsPerSecond', bytes: 'bytes', keys: 'keys' } as const;

interface VshardsOptions extends ConnectionOptions {
  readonly sort: keyof typeof SORT_FIELDS;
  readonly limit: number;
  readonly group?: number;
  readonly intervalMs: number;
}

/** `flotilla vshards`: the busiest or the largest vShards. */
export function vshardsCommand(): Command {
  return clusterCommand('vshards', 'show the busiest or the largest vShards')
    .addOption(new Option('--sort <by>', 'what comes first').choices(Object.keys(SORT_FIELDS)).default('requests'))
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
      const field = SORT_FIELDS[options.sort];
      const vshards = all
        .filter((figure) => group === undefined || figure.group === group)
        .sort((a, b) => (b[field] ?? 0) - (a[field] ?? 0) || (b.bytes ?? 0) - (a.bytes ?? 0))
        .slice(0, limit);
      if (options.json === true) return json({ vshards, missing });
      printTable(['VSHARD', 'GROUP', 'LEADER', 'REQUESTS/S', 'KEYS', 'SIZE'], vshards.map(row));
      for (const { server, reason } of missing) errorLine(`warning: the figures lack ${server}: ${reason}`);
    });
}

function row({ vshard, group, leader, requestsPerSecond, keys, bytes }: VshardFigure): Cell[] {
  const size = bytes === null ? '?' : byteSize(bytes);
  return [vshard, group, leader ?? NO_LEADER, requestsPerSecond, keys ?? '?', { text: size }];
}
