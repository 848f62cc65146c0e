import { replicaNamed } from './crash-points.js';
import { damageNamed } from './flips/damage.js';
import { testDamages } from './flips/flips.js';
import { damagedMember, rolledBackMember } from './node/damaged-member.js';
import { computerCrash, powerCut } from './node/node-crashes.js';
import type { Moment, Step } from './node/crash-point.js';
import { scenarioNamed } from './node/scenarios.js';
import type { Layer, Tally } from './report/tally.js';
import { SIZES } from './size.js';
import { storageCrash } from './storage/storage-crashes.js';
import { sceneNamed, tenantCrash } from './tenants/tenant-crashes.js';

/** Identifies one state, as printed by a failed run. Numbers are counted from 1. */
export interface ReplayOptions {
  readonly seed: number;
  readonly layer: Layer;
  readonly rounds?: number;
  readonly scenario?: string;
  /** A computer, or `all`. */
  readonly node?: string;
  /** A number; with `all`, a computer and a number, such as `n2:17`. */
  readonly call?: string;
  readonly event?: string;
  readonly when?: string;
  readonly choices?: string;
  readonly second?: number | undefined;
  readonly replica?: string;
  readonly damage?: string;
}

/** Repeats the test of one state. @throws {RangeError} for invalid options */
export async function replay(options: ReplayOptions, tally: Tally): Promise<void> {
  switch (options.layer) {
    case 'storage':
      return replayStorage(options, tally);
    case 'node':
      return replayNode(options, tally);
    case 'flips':
      return replayDamage(options, tally);
    case 'tenants':
      return replayTenants(options, tally);
  }
}

function replayTenants({ seed, scenario, call, node, second }: ReplayOptions, tally: Tally): Promise<void> {
  const [scene, step] = [sceneNamed(needed(scenario, 'scenario')), Number(needed(call, 'call')) - 1];
  return tenantCrash({ scene, seed, step, cutsAll: node === 'all', second }, tally);
}

async function replayDamage({ seed, scenario, replica, damage }: ReplayOptions, tally: Tally): Promise<void> {
  const name = needed(damage, 'damage');
  if (scenario === undefined) {
    return testDamages(await replicaNamed(needed(replica, 'replica'), seed), [damageNamed(name)], seed, tally);
  }
  const step = /^rollback:(\d+)$/.exec(name)?.[1];
  if (step !== undefined) return rolledBackMember(scenarioNamed(scenario), seed, Number(step), tally);
  return damagedMember(scenarioNamed(scenario), seed, damageNamed(name), tally);
}

function replayStorage({ seed, rounds, call, when, choices, second }: ReplayOptions, tally: Tally): Promise<void> {
  const { storage } = SIZES.default;
  const moment = momentOf(when);
  if (moment === 'after') throw new RangeError('--when must be before or during; use before the next call for after');
  const point = { call: Number(needed(call, 'call')), when: moment, survival: needed(choices, 'choices'), second };
  return storageCrash({ ...storage, seed, rounds: rounds ?? storage.rounds }, point, tally);
}

function replayNode(options: ReplayOptions, tally: Tally): Promise<void> {
  const { seed, node, second } = options;
  const scenario = scenarioNamed(needed(options.scenario, 'scenario'));
  const point = { when: momentOf(options.when), survival: needed(options.choices, 'choices') };
  const kind: Step['kind'] = options.event === undefined ? 'call' : 'event';
  const at = needed(options.event ?? options.call, 'call or --event');
  if (node !== 'all') {
    const step: Step = { computer: needed(node, 'node'), kind, number: Number(at) };
    return computerCrash(scenario, seed, { step, ...point, second }, tally);
  }
  const [computer = '', number = ''] = at.split(':');
  return powerCut(scenario, seed, { step: { computer, kind, number: Number(number) }, ...point }, tally);
}

function momentOf(when: string | undefined): Moment {
  if (when === 'before' || when === 'during' || when === 'after') return when;
  throw new RangeError('--when must be before, during or after');
}

function needed(value: string | undefined, name: string): string {
  if (value === undefined) throw new RangeError(`to repeat one state, --${name} is required`);
  return value;
}
