import type { FlipOptions } from './flips/flips.js';
import type { NodeCrashOptions } from './node/node-crashes.js';
import type { StorageCrashOptions } from './storage/storage-crashes.js';

/** How many states to test. These are fixed numbers, so that a seed tests the same states on every computer. */
export interface Size {
  readonly storage: Omit<StorageCrashOptions, 'seed'>;
  readonly node: Omit<NodeCrashOptions, 'seed'>;
  readonly flips: FlipOptions;
  /** Rounds of the script at whose quiet moments whole files are damaged. */
  readonly fileDamageRounds: number;
  /** Number of damaged members: cluster members whose disk is damaged while they are down. */
  readonly damagedMembers: number;
  /** Number of cluster members whose whole folder is replaced by an earlier copy while they are down. */
  readonly rolledBackMembers: number;
  /** Number of real nodes whose folders are damaged, in addition to that of the script. */
  readonly nodeFolders: number;
  /** The most steps of each scenario of tenants. */
  readonly tenantSteps: number;
}

export type SizeName = 'quick' | 'default' | 'full';

/** `quick`: seconds, as a test. `default`: minutes. `full`: every state that can be enumerated, hours. */
export const SIZES: Readonly<Record<SizeName, Size>> = {
  quick: {
    storage: { rounds: 1, survivals: 4, recoveryCrashEvery: 29 },
    node: { steps: 5, powerCuts: 2, secondEvery: 3 },
    flips: { stride: 13, bits: 1, setEvery: 169, sectors: 150 },
    fileDamageRounds: 1,
    damagedMembers: 4,
    rolledBackMembers: 2,
    nodeFolders: 0,
    tenantSteps: 9,
  },
  default: {
    storage: { rounds: 4, survivals: 16, recoveryCrashEvery: 11 },
    node: { steps: 110, powerCuts: 16, secondEvery: 3 },
    flips: { stride: 1, bits: 1, setEvery: 16, sectors: 1500 },
    fileDamageRounds: 6,
    damagedMembers: 60,
    rolledBackMembers: 30,
    nodeFolders: 1,
    tenantSteps: Number.POSITIVE_INFINITY,
  },
  full: {
    storage: { rounds: 8, survivals: 64, recoveryCrashEvery: 3 },
    node: { steps: Number.POSITIVE_INFINITY, powerCuts: Number.POSITIVE_INFINITY, secondEvery: 2 },
    flips: { stride: 1, bits: 8, setEvery: 1, sectors: 20_000 },
    fileDamageRounds: 20,
    damagedMembers: 2_000,
    rolledBackMembers: 100,
    nodeFolders: 4,
    tenantSteps: Number.POSITIVE_INFINITY,
  },
};
