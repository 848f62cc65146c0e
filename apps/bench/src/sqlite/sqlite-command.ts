import { join } from 'node:path';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, compared, type Table } from '../figures/table.js';
import { INSERT, SCHEMA, SMALL } from './rows.js';
import { FOUNDERS, NEWCOMER, SqliteGroup } from './sqlite-group.js';

export const SQLITE: Measurement = {
  name: 'sqlite',
  description: `Fills a SQLite database of three members, restarts one, and replaces one under load. Measures memory, elections, the bytes
written for a row, and the rate of inserts. It needs free disk space of seven times the size.`,
  flags: { mib: '2048', callers: '256', seconds: '5' },
  measure,
};

async function measure(flags: Flags): Promise<Table> {
  const [mib, callers, seconds] = [flags.number('mib'), flags.number('callers'), flags.number('seconds')];
  await using folder = await temporaryFolder();
  await using group = new SqliteGroup(folder.path, await freePorts(NEWCOMER));
  await Promise.all(FOUNDERS.map((id) => group.start(id)));
  const emptyMs = await group.restartMs('stop');
  const firstTerm = await group.highest('term');
  const leader = async () => (await group.find('leader')).process;
  const fill = async (share: number): Promise<number> => await (await leader()).call('fill', share * mib, callers);

  const earlyBytes = await fill(0.1);
  const earlyMiB = await group.highest('peakMiB');
  await fill(0.8);
  const lateBytes = await fill(0.1);
  const filledMiB = await group.highest('peakMiB');
  const killedMs = await group.restartMs('kill');
  const { perSecond } = await (await leader()).call('load', callers, seconds);
  const stoppedMs = await group.restartMs('stop');
  const plainPerSecond = await plainRate(join(folder.path, 'plain.sqlite'), seconds);

  const { id: lost } = await group.find('follower');
  await group.kill(lost);
  const [during] = await Promise.all([
    (await leader()).call('replace', lost, NEWCOMER, group.addressOf(NEWCOMER), callers),
    group.start(NEWCOMER),
  ]);
  const peakMiB = Math.max(filledMiB, await group.highest('peakMiB'));
  const tenth = `at ${Math.round(mib / 10)} MiB`;
  return {
    rows: [
      compared('most memory of a member, MiB', peakMiB, tenth, earlyMiB),
      compared('restart after a stop, ms', stoppedMs, 'an empty member', emptyMs),
      compared('restart after a kill, ms', killedMs, 'an empty member', emptyMs),
      compared('bytes written for an insert', lateBytes, tenth, earlyBytes),
      compared('inserts per s', perSecond, 'plain SQLite', plainPerSecond),
    ],
    notes: [
      `The rows had ${cellText(mib)} MiB. Replacing a member took ${cellText(during.requests / during.perSecond)} s, beside ` +
        `${cellText(during.perSecond)} inserts per s. Elections in the whole run: ${(await group.highest('term')) - firstTerm}.`,
    ],
  };
}

/** The inserts per second of one connection that syncs each. */
async function plainRate(path: string, seconds: number): Promise<number> {
  // The other benchmarks also run on a Node that lacks this module.
  const { DatabaseSync } = await import('node:sqlite');
  const database = new DatabaseSync(path);
  database.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${SCHEMA}`);
  const insert = database.prepare(INSERT);
  let count = 0;
  for (const end = performance.now() + 1_000 * seconds; performance.now() < end; count++) insert.run(SMALL);
  database.close();
  return count / seconds;
}
