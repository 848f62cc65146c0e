import type { KvStore } from '@flotilla/kv';
import type { Steps } from '@flotilla/machine-format/internal';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import type { JobQueues } from './job-queues.js';
import { headsOnly, visitKeys } from './stored-keys.js';

/** Small states are saved quickly, so several share a commit. */
const AT_ONCE = { instances: 16, bytes: 1_048_576 };

/**
 * Saves each state anew that has changed since its last save. Its keys have that save and all patches since, and so
 * all that its commands have deleted meanwhile.
 */
export async function dropOverwritten(
  jobs: JobQueues,
  store: KvStore,
  save: (address: InstanceAddress) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const patched: { readonly key: string; readonly size: number }[] = [];
  const visit = headsOnly(({ parts, id, saveId, size }, key) => {
    if (parts > 0 && id !== saveId) patched.push({ key, size });
  });
  await new Promise<void>((resolve, reject) => {
    function* walk(): Steps {
      yield* visitKeys(store, visit);
      resolve();
    }
    jobs.add('walks', walk(), reject);
  });
  let [saving, bytes] = [[] as Promise<void>[], 0];
  for (const { key, size } of patched) {
    saving.push(save(addressOfStored(key)));
    if (saving.length < AT_ONCE.instances && (bytes += size) < AT_ONCE.bytes) continue;
    await Promise.all(saving);
    signal.throwIfAborted();
    [saving, bytes] = [[], 0];
  }
  await Promise.all(saving);
}
