// Tenants in temporary folders, for `LocalCluster` and the simulator.
import type { TemporaryEngine } from './engine-api.js';

export type * from './engine-api.js';

/** Only this loads SQLite. */
export async function loadEngine(): Promise<TemporaryEngine> {
  return (await import('./engine.js')).ENGINE;
}
