import { Prng } from '@flotilla/runtime/virtual';
import type { MemoryFiles } from '@flotilla/storage/memory';
import type { Tally } from '../report/tally.js';
import type { WrittenSnapshot } from '../storage/expected-state.js';
import { type Damage, fileDamages, type FileHistory, applyDamage, nameOfDamage, sectorDamages } from './damage.js';
import { earlierCatalogs, earlierLogs } from './earlier-states.js';
import { verifyDamaged, type OpenReplica, readReplica, type ExpectedReplica } from './replica-state.js';

/** The folder of a replica and its expected content. */
export interface DamagedReplica {
  /** The name on the command line. */
  readonly name: string;
  readonly files: MemoryFiles;
  readonly open: OpenReplica;
  readonly partials: readonly WrittenSnapshot[];
  readonly history: FileHistory;
  /** See {@link ExpectedReplica.marksAreStored}. */
  readonly marksAreStored: boolean;
}

export interface FlipOptions {
  /** Every n-th byte is flipped. 1: every byte. */
  readonly stride: number;
  /** Number of bits to flip in each byte, one at a time. */
  readonly bits: number;
  /** One byte in this many is also set to 0 and to 255. */
  readonly setEvery: number;
  /** Number of swapped and misdirected sectors. */
  readonly sectors: number;
}

/** Flipped bytes of every file, and all other kinds of damage. */
export function* allDamages({ files, history }: DamagedReplica, seed: number, options: FlipOptions): Generator<Damage> {
  for (const path of files.paths()) {
    const prng = new Prng(`${seed}/flips/${path}`);
    const length = files.peek(path)?.length ?? 0;
    for (let at = 0; at < length; at += options.stride) {
      const first = prng.integer(0, 8);
      for (let bit = 0; bit < options.bits; bit++) yield { kind: 'flip', path, at, mask: 1 << ((first + bit) % 8) };
      if (at % options.setEvery === 0) for (const value of [0, 0xff]) yield { kind: 'set', path, at, value };
    }
  }
  yield* sectorDamages(files, options.sectors, new Prng(`${seed}/sectors`));
  yield* fileDamages(files, history);
}

/** Applies each damage to a copy of the folder, and checks what a node would read from that copy. */
export async function testDamages(
  replica: DamagedReplica,
  damages: Iterable<Damage>,
  seed: number,
  tally: Tally,
): Promise<void> {
  const { name, open, history } = replica;
  const expected: ExpectedReplica = {
    ...replica,
    original: await readReplica(replica.files, open),
    earlierLogs: await earlierLogs(replica.files, open),
    earlierCatalogs: await earlierCatalogs(replica.files, open, history),
  };
  for (const damage of damages) {
    const files = replica.files.fork('process');
    if (isUndetectable(damage, replica) || !(await applyDamage(files, damage, history))) continue;
    const replay = `--only flips --seed ${seed} --replica ${name} --damage ${nameOfDamage(damage)}`;
    await tally.flip(damage.kind, replay, async () => {
      const damaged = 'other' in damage ? [damage.path, damage.other] : [damage.path];
      const outcome = await verifyDamaged(files, open, expected, damaged);
      if (outcome !== 'earlier' || mayBeEarlier(damage)) return outcome;
      throw new Error('the last acknowledged write is missing, and no error was reported');
    });
  }
}

/**
 * Whether the damage can restore exactly the bytes that the disk had before its last writes: an earlier version of a
 * file, or zeros where nothing had been written. A folder on its own cannot tell such a state from the current one.
 */
function mayBeEarlier({ kind }: Damage): boolean {
  return kind === 'stale' || kind === 'swap' || kind === 'misdirect';
}

/** Only the marks in the log reveal that a snapshot was deleted. */
function isUndetectable(damage: Damage, { marksAreStored }: DamagedReplica): boolean {
  return !marksAreStored && damage.kind === 'delete' && damage.path.endsWith('.snapshot');
}
