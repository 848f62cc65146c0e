import { listPoints } from '@flotilla/backups/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { backupPlaceOf, fileAt, localZone, zonedText } from '@flotilla/node/internal/server';
import { Command } from 'commander';
import { accessFromEnvironment, type PointOptions } from '../backup/backup-point.js';
import { PLACE_HELP, SECRETS_HELP } from '../backup/restore-flags.js';
import { interruption } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { json } from '../output/print.js';
import { printTable } from '../output/table.js';

/** `flotilla backup list URL`: the points that can be restored. It reads only names. */
export function backupListCommand(): Command {
  return new Command('list')
    .argument('<folder>', PLACE_HELP)
    .description('list the points of automatic backups, the oldest first')
    .option('--cluster <id>', 'only the points of this cluster')
    .option('--json', 'print JSON')
    .addHelpText('after', SECRETS_HELP)
    .action((location: string, _: unknown, command: Command) => list(location, command.optsWithGlobals()));
}

async function list(location: string, options: PointOptions): Promise<void> {
  if ((await fileAt(location, {})) !== undefined) {
    throw invalidArgument('folder', `${location} is not a folder or a URL. For a backup file, use backup inspect`);
  }
  const place = backupPlaceOf(location, accessFromEnvironment());
  const points = await listPoints(place, {
    cluster: options.cluster,
    findsLosses: true,
    nowMs: Date.now(),
    signal: interruption(),
  });
  if (points.length === 0) throw new NotFound(`${place.store.name} has no backups`);
  const listed = points.map(({ cluster, series, timeMs, isComplete, hasLostObjects }) => {
    return { cluster, series, time: new Date(timeMs).toJSON(), timeMs, isComplete, hasLostObjects };
  });
  if (options.json === true) return json({ points: listed });
  const zones = [localZone() ?? 'UTC'].filter((zone) => zone !== 'UTC');
  printTable(
    ['TIME', ...zones.map(() => 'LOCAL TIME'), 'CLUSTER', 'STATE'],
    listed.map(({ cluster, time, timeMs, isComplete, hasLostObjects }) => [
      time,
      ...zones.map((zone) => ({ text: zonedText(timeMs, zone) })),
      cluster,
      { text: hasLostObjects === true ? 'objects are lost' : isComplete ? 'complete' : 'lacks tenants' },
    ]),
  );
}
