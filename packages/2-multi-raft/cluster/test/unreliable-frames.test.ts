// The simulator checks Raft's invariants over real transports. This test adds what it cannot cause: single frames that
// are lost, duplicated or reordered on a live connection, and forced elections.
import { utf8Encode } from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { Prng } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { RaftWorld } from './world/raft-world.js';

const snapshotting = { policy: { entriesMax: 25, bytesMax: 1 << 30, keepEntries: 8, keepBytes: 1 << 30 } };

test.each([1, 2, 3, 4, 5, 6])(
  'lost, duplicated and reordered frames and forced elections lose no write and cause no stale read (seed %i)',
  async (seed) => {
    const world = await RaftWorld.of(3, [1], { seed, snapshotting, quiescence: seed % 2 === 0 });
    const prng = new Prng(seed);
    const { faults } = world.network;
    faults.delay = () => prng.float() * 20;
    faults.lost = faults.doubled = () => prng.chance(0.02);
    const acknowledged: string[] = [];
    const rejected: string[] = [];
    const missedByReads: string[] = [];

    for (let step = 0; step < 300; step++) {
      const node = prng.pick(world.all);
      if (prng.chance(0.04)) node.groups.campaign(1);
      const text = `write ${step}`;
      (world.leader(1) ?? node).groups.proposeToGroup(1, utf8Encode(text)).then(
        () => acknowledged.push(text),
        (error: FlotillaError) => error.outcome === 'definite' && rejected.push(text),
      );
      const expected = [...acknowledged];
      node.groups.readIndex(1).then(
        () => missedByReads.push(...expected.filter((each) => !node.machine(1).texts.includes(each))),
        (error: unknown) => expect(isFlotillaError(error)).toBe(true),
      );
      await world.virtual.advance(prng.float() * (prng.chance(0.05) ? 2_000 : 60));
    }
    faults.lost = () => false;
    await world.virtual.advance(5_000);

    const { applied, texts } = (await world.awaitLeader(1)).machine(1);
    for (const node of world.all) expect(node.machine(1).applied).toEqual(applied);
    expect(acknowledged.length).toBeGreaterThan(100);
    expect(texts).toEqual(expect.arrayContaining(acknowledged));
    expect(new Set(texts).size).toBe(texts.length);
    expect(texts.filter((text) => rejected.includes(text))).toEqual([]);
    expect(missedByReads).toEqual([]);
  },
);
