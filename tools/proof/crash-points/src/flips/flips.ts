import { Prng } from '@flotilla/runtime/virtual';
import type { MemoryFiles } from '@flotilla/storage/memory';
import type { Tally } from '../report/tally.js';
import {
  type Damage,
  damageNamed,
  fileDamages,
  type FileHistory,
  applyDamage,
  nameOfDamage,
  sectorDamages,
} from './damage.js';
import { earlierCatalogs, earlierLogs } from './earlier-states.js';
import {
  verifyDamaged,
  type KnownPartial,
  type OpenReplica,
  readReplica,
  type ExpectedReplica,
} from './replica-state.js';

/** The folder of a replica and its expected content. */
export interface DamagedReplica {
  /** The name on the command line. */
  readonly name: string;
  readonly files: MemoryFiles;
  readonly open: OpenReplica;
  readonly partials: readonly KnownPartial[];
  readonly history: FileHistory;
  /** See {@link ExpectedReplica.marksAreStored}. */
  readonly marksAreStored: boolean;
}

export interface FlipOptions {
  readonly seed: number;
  /** Every n-th byte is flipped. 1: every byte. */
  readonly stride: number;
  /** Number of bits to flip in each byte, one at a time. */
  readonly bits: number;
  /** One byte in this many is also set to 0 and to 255. */
  readonly setEvery: number;
  /** Number of swapped and misdirected sectors. */
  readonly sectors: number;
}

/** Flips bytes of every file and applies all other kinds of damage. */
export async function damageReplica(replica: DamagedReplica, options: FlipOptions, tally: Tally): Promise<void> {
  const expected = await expectedOf(replica);
  const one = (damage: Damage): Promise<void> => damageOnce(replica, expected, damage, options, tally);
  for (const path of replica.files.paths()) {
    const prng = new Prng(`${options.seed}/flips/${path}`);
    const length = replica.files.peek(path)?.length ?? 0;
    for (let at = 0; at < length; at += options.stride) {
      const first = prng.integer(0, 8);
      for (let bit = 0; bit < options.bits; bit++) {
        await one({ kind: 'flip', path, at, mask: 1 << ((first + bit) % 8) });
      }
      if (at % options.setEvery !== 0) continue;
      await one({ kind: 'set', path, at, value: 0 });
      await one({ kind: 'set', path, at, value: 0xff });
    }
  }
  const prng = new Prng(`${options.seed}/sectors`);
  for (const damage of sectorDamages(replica.files, options.sectors, prng)) await one(damage);
  for (const damage of fileDamages(replica.files, replica.history)) await one(damage);
}

/** Damages whole files only. */
export async function damageFiles(replica: DamagedReplica, options: FlipOptions, tally: Tally): Promise<void> {
  const expected = await expectedOf(replica);
  for (const damage of fileDamages(replica.files, replica.history)) {
    await damageOnce(replica, expected, damage, options, tally);
  }
}

/** Repeats one damage. */
export async function damageByName(
  replica: DamagedReplica,
  name: string,
  options: FlipOptions,
  tally: Tally,
): Promise<void> {
  const expected = await expectedOf(replica);
  await damageOnce(replica, expected, damageNamed(name), options, tally);
}

async function damageOnce(
  replica: DamagedReplica,
  expected: ExpectedReplica,
  damage: Damage,
  { seed }: FlipOptions,
  tally: Tally,
): Promise<void> {
  const files = replica.files.fork('process');
  if (isPointless(damage, replica) || !(await applyDamage(files, damage, replica.history))) return;
  const replay = `--only flips --seed ${seed} --replica ${replica.name} --damage ${nameOfDamage(damage)}`;
  await tally.flip(damage.kind, replay, async () => {
    const damaged = 'other' in damage ? [damage.path, damage.other] : [damage.path];
    const verdict = await verifyDamaged(files, replica.open, expected, damaged);
    if (verdict === 'earlier' && !mayBeEarlier(damage))
      throw new Error('the last acknowledged write is missing, and no error was reported');
    return verdict;
  });
}

/**
 * Whether the damage can restore exactly the bytes that the disk had before its last writes: an earlier version of a
 * file, or zeros where nothing had been written. A folder on its own cannot tell such a state from the current one.
 */
function mayBeEarlier({ kind }: Damage): boolean {
  return kind === 'stale' || kind === 'swap' || kind === 'misdirect';
}

/** Only the marks in the log reveal that a snapshot was deleted. */
function isPointless(damage: Damage, { marksAreStored }: DamagedReplica): boolean {
  return !marksAreStored && damage.kind === 'delete' && damage.path.endsWith('.snapshot');
}

async function expectedOf({
  files,
  open,
  history,
  partials,
  marksAreStored,
}: DamagedReplica): Promise<ExpectedReplica> {
  return {
    original: await readReplica(files, open),
    earlierLogs: await earlierLogs(files, open),
    earlierCatalogs: await earlierCatalogs(files, open, history),
    partials,
    marksAreStored,
  };
}
