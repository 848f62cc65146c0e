import { describe, expect, test } from 'vitest';
import { Tally } from '../report/tally.js';
import { type DamagedReplica, testDamages } from './flips.js';
import { damageNamed, fileDamages, nameOfDamage, sectorDamages } from './damage.js';
import { scriptReplica } from './folders.js';
import { Prng } from '@flotilla/runtime/virtual';

/** The segment in use, and the position of its last batch, which takes one sector. */
function lastBatchOf({ files }: DamagedReplica): { path: string; at: number } {
  let last = { path: '', at: 0, segment: 0 };
  for (const path of files.paths().filter((name) => name.includes('segment'))) {
    const bytes = files.peek(path) ?? new Uint8Array(0);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const [state, segment] = [view.getUint32(32, true), view.getUint32(44, true)];
    let at = 512;
    while (at < bytes.length && view.getUint32(at, true) !== 0) at += 512;
    if (state === 1 && at > 512 && segment > last.segment) last = { path, at: at - 512, segment };
  }
  return last;
}

async function damageAndVerify(replica: DamagedReplica, damage: string): Promise<Tally> {
  const tally = new Tally();
  await testDamages(replica, [damageNamed(damage)], 1, tally);
  return tally;
}

describe('damaged files', () => {
  test('every kind of damage round-trips through its name', async () => {
    const { files, history } = await scriptReplica(3);
    const all = [...fileDamages(files, history), ...sectorDamages(files, 50, new Prng(1))];
    expect(new Set(all.map(({ kind }) => kind))).toEqual(
      new Set(['delete', 'truncate', 'extend', 'exchange', 'stale', 'swap', 'misdirect']),
    );
    for (const damage of all) expect(damageNamed(nameOfDamage(damage))).toEqual(damage);
    expect(() => damageNamed('burn:a')).toThrow(RangeError);
  });
  test('a flipped bit in the log is rejected, and a replica that misses it is reported', async () => {
    const replica = await scriptReplica(3);
    const { path, at } = lastBatchOf(replica);
    const flip = `flip:${path}:${at + 40}:1`;
    const seen = await damageAndVerify(replica, flip);
    expect(seen.report()).toEqual(['flips, flip: refused: 1']);
    // An engine that drops what it cannot read, as if it had never been acknowledged.
    const whole = replica.files.peek(path)?.[at + 40];
    const careless: DamagedReplica = {
      ...replica,
      open: (files) => {
        if (files.peek(path)?.[at + 40] !== whole) files.tamper(path, at, new Uint8Array(512));
        return replica.open(files);
      },
    };
    const cut = await damageAndVerify(careless, flip);
    expect(cut.unrecovered).toMatchObject([
      {
        replay: `--only flips --seed 1 --replica script-3-15 --damage ${flip}`,
        why: 'the last acknowledged write is missing, and no error was reported',
      },
    ]);
  });
  test('a lost last write is distinguished from a bit flip, and counted as an earlier state of the disk', async () => {
    const replica = await scriptReplica(3);
    const { path, at } = lastBatchOf(replica);
    const tally = await damageAndVerify(replica, `misdirect:${path}:${at}:${path}:${at + 512}`);
    expect(tally.report()).toEqual(['flips, misdirect: earlier: 1']);
  });
});
