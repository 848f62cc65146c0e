import { Prng } from '@flotilla/runtime/virtual';
import { TENANT_SCENES, type TenantPlan, TenantRun } from '@flotilla/simulator/internal';
import type { Tally } from '../report/tally.js';

type Scene = TenantPlan['scene'];

/** A power cut before a step on the files of tenants. */
export interface TenantCrash {
  readonly scene: Scene;
  readonly seed: number;
  readonly step: number;
  readonly cutsAll: boolean;
  /** The power is cut again after this many steps. */
  readonly second: number | undefined;
}

/** A second cut comes within this many steps of the first, and so mostly during the replay. */
const SECOND_CUT_STEPS_MAX = 30;

export const SCENE_NAMES: readonly Scene[] = Object.keys(TENANT_SCENES) as Scene[];

/**
 * Plays a scene once to count its steps, and then once for each step, with a power cut before it. In turns, that hits
 * one computer, one computer twice, and all of them.
 *
 * @param stepsMax With more steps than this, it takes an even sample
 */
export async function tenantCrashes(scene: Scene, seed: number, stepsMax: number, tally: Tally): Promise<void> {
  const whole = new TenantRun({ scene, seed, cuts: [], cutsAll: false });
  await whole.run();
  const [count, prng] = [Math.min(stepsMax, whole.steps), new Prng(seed)];
  tally.points(`tenants, ${scene}`, count, whole.steps);
  for (let at = 0; at < count; at++) {
    const kind = (at + seed) % 3;
    const second = kind === 1 ? prng.integer(1, SECOND_CUT_STEPS_MAX) : undefined;
    await tenantCrash(
      { scene, seed, step: Math.floor(((at + 0.5) * whole.steps) / count), cutsAll: kind === 2, second },
      tally,
    );
  }
}

export function tenantCrash({ scene, seed, step, cutsAll, second }: TenantCrash, tally: Tally): Promise<void> {
  const replay = `--only tenants --scenario ${scene} --seed ${seed} --call ${step + 1}${cutsAll ? ' --node all' : ''}${second === undefined ? '' : ` --second ${second}`}`;
  const cuts = second === undefined ? [step] : [step, step + second];
  return tally.crashState('tenants', replay, () => new TenantRun({ scene, seed, cuts, cutsAll }).run());
}

/** @throws {RangeError} */
export function sceneNamed(name: string): Scene {
  const scene = SCENE_NAMES.find((each) => each === name);
  if (scene === undefined) throw new RangeError(`the scenarios of tenants are ${SCENE_NAMES.join(', ')}`);
  return scene;
}
