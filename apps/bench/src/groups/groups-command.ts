import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts, Subprocess } from '@flotilla/fleet';
import type { Flags, Measurement } from '../figures/measurement.js';
import { fieldOf, ratioOf, spreadOf } from '../figures/spread.js';
import type { Row, Table } from '../figures/table.js';
import { buildGoProgram, type GoProgram } from '../peers/go-program.js';
import { type GroupsLoad, Members } from './members.js';

/** How dragonboat stores its entries; see go/dragonboat/main.go. */
type Log = 'tan' | 'shared';

/** Time limit for one run of dragonboat. */
const RUN_MS = 600_000;

export const GROUPS: Measurement = {
  name: 'groups',
  description:
    'Measures durable proposals of 256 bytes to the groups of three MultiRaft nodes, in turns with two setups of dragonboat.',
  flags: { groups: '1,8,48', clients: '2048', seconds: '1.5', runs: '5' },
  measure,
};

async function measure(flags: Flags): Promise<Table> {
  const [clients, seconds, runs] = [flags.number('clients'), flags.number('seconds'), flags.number('runs')];
  const built = buildGoProgram('dragonboat');
  using program = built.isMeasured ? built : undefined;
  const rows: Row[] = [];
  for (const groups of flags.numbers('groups')) {
    await using members = await Members.start(groups, false);
    await using withoutCopies = await Members.start(groups, true);
    await using tan = program && (await startDragonboat(program, members.folder, [groups, clients, seconds, 'tan']));
    await using shared =
      program && (await startDragonboat(program, members.folder, [groups, clients, seconds, 'shared']));
    const ids = Array.from({ length: groups }, (_, at) => at + 1);
    const [ours, uncopied]: [GroupsLoad[], GroupsLoad[]] = [[], []];
    const theirs: Record<Log, GroupsLoad[]> = { tan: [], shared: [] };
    for (let run = 0; run <= runs; run++) {
      ours.push(await members.load(ids, clients, delay(1_000 * seconds)));
      if (tan !== undefined) theirs.tan.push(await tan.load());
      uncopied.push(await withoutCopies.load(ids, clients, delay(1_000 * seconds)));
      if (shared !== undefined) theirs.shared.push(await shared.load());
    }
    // The first run is the warm-up.
    rows.push({ groups, ...compared(ours.slice(1), uncopied.slice(1), theirs.tan.slice(1), theirs.shared.slice(1)) });
  }
  return { rows, notes: built.isMeasured ? [] : [`dragonboat was not measured: ${built.reason}`] };
}

/** Flotilla is compared with the faster setup. */
function compared(
  ours: readonly GroupsLoad[],
  uncopied: readonly GroupsLoad[],
  tan: readonly GroupsLoad[],
  shared: readonly GroupsLoad[],
): Row {
  const ratesOf = (loads: readonly GroupsLoad[]): number[] => fieldOf(loads, 'perSecond');
  const medianRateOf = (loads: readonly GroupsLoad[]): number => spreadOf(ratesOf(loads))?.median ?? 0;
  const [theirs, setup] =
    medianRateOf(tan) > medianRateOf(shared) ? [tan, 'a log per group'] : [shared, 'a shared log'];
  return {
    'per s': spreadOf(ratesOf(ours)),
    'dragonboat per s': spreadOf(ratesOf(theirs)),
    ratio: ratioOf(ratesOf(ours), ratesOf(theirs)),
    'p99 ms': spreadOf(fieldOf(ours, 'p99')),
    'dragonboat p99 ms': spreadOf(fieldOf(theirs, 'p99')),
    'ratio without copies': ratioOf(ratesOf(uncopied), ratesOf(theirs)),
    'p99 ms without copies': spreadOf(fieldOf(uncopied, 'p99')),
    'faster setup of dragonboat': theirs.length > 0 ? setup : null,
  };
}

async function startDragonboat(
  { path }: GoProgram,
  folder: string,
  shape: readonly [groups: number, clients: number, seconds: number, log: Log],
): Promise<AsyncDisposable & { load(): Promise<GroupsLoad> }> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join();
  const program = new Subprocess(path, [join(folder, `dragonboat-${shape[3]}`), addresses, ...shape.map(String)], {
    interactive: true,
  });
  let runs = 0;
  return {
    load: async () => {
      program.child.stdin?.write('\n');
      const run = runs++;
      // The last piece of the output is an incomplete line.
      const line = await program.until(
        'dragonboat reports a run',
        () => program.stdout.split('\n').slice(0, -1)[run],
        RUN_MS,
      );
      return JSON.parse(line) as GroupsLoad;
    },
    [Symbol.asyncDispose]: () => program[Symbol.asyncDispose](),
  };
}
