import type { RaftNode } from '@flotilla/cluster';
import { replicateBytes, type ReplicateOptions } from './replicate-bytes.js';

/**
 * Runs this process as one member of a replicated state machine: opens the folder, listens, connects to the others and
 * takes part. Resolves before a leader is known; `propose` and `read` wait for one. `stop`, or `await using`, ends it
 * and closes everything.
 *
 * Rejects with InvalidArgument, InvalidConfig, AddressInUse, StorageLocked, StorageCorrupt, StorageFailed or
 * IncompatibleVersion.
 */
export function replicate(options: ReplicateOptions): Promise<RaftNode> {
  return replicateBytes(options);
}
