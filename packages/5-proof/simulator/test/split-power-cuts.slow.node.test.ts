import { utf8Encode } from '@flotilla/bytes/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { describe, expect, test } from 'vitest';
import { shardedLedgerSubject } from '../src/subjects/disk-subject.js';
import { tenantSubject } from '../src/subjects/tenant-subject.js';
import { TENANT_KEYS, TenantWorkload } from '../src/tenants/tenant-workload.js';
import {
  SPLIT_STEPS,
  type SplitStep,
  type SplitTarget,
  splitWithPowerCut,
  type Victim,
} from './split-with-power-cut.js';

const IS_FULL = process.env['FLOTILLA_FULL'] === '1';
const VICTIMS: readonly Victim[] = IS_FULL ? ['a follower', 'the leader', 'all voters'] : ['all voters'];

/** The storage calls at which the power is cut: the middle one of each step, or all in the full tests. */
function cutsIn(steps: readonly SplitStep[]): number[] {
  const calls = [...steps.keys()];
  if (IS_FULL) return calls;
  return SPLIT_STEPS.map((step) => calls.filter((call) => steps[call] === step)).map((own) => own[own.length >> 1]!);
}

async function engine(): Promise<SplitTarget> {
  const vshards = Array.from({ length: 16 }, (_, key) => vshardOfKey(utf8Encode(`key ${key}`)));
  return { subject: shardedLedgerSubject(), vshards };
}

/** Large changes would make each run five times as slow. The seeds of `tenant-splits` have them. */
async function tenants(): Promise<SplitTarget> {
  const subject = await tenantSubject({ workload: (context, members) => new TenantWorkload(context, members, 0) });
  return { subject, vshards: TENANT_KEYS.slice(1, 4).map((key) => vshardOfKey(headKeyOf(key))) };
}

describe.for([
  { name: 'an engine', targetOf: engine },
  { name: 'tenants', targetOf: tenants },
])('a split of a group of $name loses nothing and leaves no files behind', ({ targetOf }) => {
  test.for(VICTIMS)('with a power cut of %s at each step', { timeout: 600_000 }, async (victim) => {
    const target = await targetOf();
    const whole = await splitWithPowerCut(target, victim);
    expect(whole.violation).toBeUndefined();
    expect([...new Set(whole.steps)]).toEqual(SPLIT_STEPS);
    for (const call of cutsIn(whole.steps)) {
      const { violation, counts, steps, hasChild } = await splitWithPowerCut(target, victim, call);
      const where = `call ${call}, ${whole.steps[call]}`;
      expect(violation, where).toBeUndefined();
      expect([counts.get('power-cut-in-a-split'), steps.at(-1)], where).toEqual([1, whole.steps[call]]);
      // A split that has begun cannot be aborted.
      if (whole.steps[call] !== 'copying') expect(hasChild, where).toBe(true);
    }
  });
});
