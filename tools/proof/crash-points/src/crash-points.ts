import { fileDamages } from './flips/damage.js';
import { allDamages, type DamagedReplica, testDamages } from './flips/flips.js';
import { nodeReplica, QUIET_MOMENTS, scriptReplica } from './flips/folders.js';
import { damagedMembers, rolledBackMembers } from './node/damaged-member.js';
import { computerCrashes, powerCuts } from './node/node-crashes.js';
import { type Scenario, scenarioNamed, SCENARIOS } from './node/scenarios.js';
import type { Layer, Tally } from './report/tally.js';
import type { Size } from './size.js';
import { storageCrashes } from './storage/storage-crashes.js';
import { SCENE_NAMES, tenantCrashes } from './tenants/tenant-crashes.js';

export interface RunOptions {
  readonly seed: number;
  readonly size: Size;
  readonly layers: readonly Layer[];
  /** Scenarios of the node layer (default: all). */
  readonly scenarios?: readonly Scenario[] | undefined;
  /** Those of the layer of tenants (default: all). */
  readonly scenes?: typeof SCENE_NAMES;
}

/** Computers whose folders are damaged after a scenario, the most interesting first: one that received a snapshot. */
const FOLDERS: readonly (readonly [scenario: string, computer: string])[] = [
  ['snapshot', 'n3'],
  ['single', 'n1'],
  ['removal', 'n4'],
  ['writes', 'n1'],
];
/** Odd, so that the script ends with a partial snapshot. */
const SCRIPT_ROUNDS = 3;

/** Runs all tests of the layers. Failures are added to the tally; this function does not throw. */
export async function crashPoints(
  { seed, size, layers, scenarios = SCENARIOS, scenes = SCENE_NAMES }: RunOptions,
  tally: Tally,
): Promise<void> {
  const part = async (layer: Layer, name: string, work: () => Promise<void>): Promise<void> => {
    if (!layers.includes(layer)) return;
    try {
      await work();
    } catch (error) {
      const failure = new Error(`${name} fails without any damage`, { cause: error });
      tally.fail(layer, `--only ${layer} --seed ${seed}`, failure);
    }
  };
  await part('storage', 'the storage script', () => storageCrashes({ seed, ...size.storage }, tally));
  await part('flips', 'reading a folder', () => damagedFolders(seed, size, tally));
  await part('flips', 'restarting a member', () => membersWithDamage(seed, size, tally));
  for (const scenario of scenarios) {
    await part('node', `scenario ${scenario.name}`, async () => {
      await computerCrashes(scenario, { seed, ...size.node }, tally);
      await powerCuts(scenario, { seed, ...size.node }, tally);
    });
  }
  for (const scene of scenes)
    await part('tenants', `scenario ${scene}`, () => tenantCrashes(scene, seed, size.tenantSteps, tally));
}

async function damagedFolders(seed: number, size: Size, tally: Tally): Promise<void> {
  for (const replica of await foldersOf(seed, size.nodeFolders)) {
    await testDamages(replica, allDamages(replica, seed, size.flips), seed, tally);
  }
  for (let moment = 1; moment <= size.fileDamageRounds * QUIET_MOMENTS; moment++) {
    const replica = await scriptReplica(size.fileDamageRounds, moment);
    await testDamages(replica, fileDamages(replica.files, replica.history), seed, tally);
  }
}

async function membersWithDamage(seed: number, size: Size, tally: Tally): Promise<void> {
  await damagedMembers(scenarioNamed('snapshot'), seed, size.damagedMembers, tally);
  await rolledBackMembers(scenarioNamed('writes'), seed, size.rolledBackMembers, tally);
}

/** The folder of the script and the folders of some nodes. */
async function foldersOf(seed: number, nodes: number): Promise<DamagedReplica[]> {
  const replicas = [await scriptReplica(SCRIPT_ROUNDS)];
  for (const [scenario, computer] of FOLDERS.slice(0, nodes)) {
    replicas.push(await replicaNamed(`${scenario}-${computer}`, seed));
  }
  return replicas;
}

/** @throws {RangeError} if there is no such folder */
export async function replicaNamed(name: string, seed: number): Promise<DamagedReplica> {
  const [scenario = '', computer = '', moment] = name.split('-');
  if (scenario === 'script') return scriptReplica(Number(computer), moment === undefined ? undefined : Number(moment));
  return nodeReplica(scenarioNamed(scenario), computer, seed);
}
