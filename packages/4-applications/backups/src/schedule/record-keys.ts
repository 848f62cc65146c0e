import { type FlotillaClient, inScope, type Keyspace, type Lock } from '@flotilla/client/internal';
import { upkeepKeyspace } from '@flotilla/protocol/internal';

/** In a cluster with a store, the keys are in the upkeep keyspace of this group. */
export const GROUP_OF_KEYS = 1;
export const KEYS = {
  record: 'backups/record',
  notes: 'backups/notes',
  origin: 'backups/origin',
  /** The path of the last point at the time when backups were turned off on purpose. */
  off: 'backups/off',
} as const;
export const LOCK_NAME = 'backups';
/** Another member takes over so long after the writer was killed (ms). */
export const LOCK_TTL_MS = 15_000;

/** Where a cluster keeps what it remembers of its automatic backups, and the lock of their writer. */
export interface RecordKeys {
  readonly clusterId: string;
  get(key: string, signal: AbortSignal): Promise<Uint8Array | undefined>;
  /** Only for a cluster in which no member writes backups. */
  put(key: string, value: Uint8Array, signal: AbortSignal): Promise<unknown>;
  /** Waits until this member is the one that writes backups. */
  lock(signal: AbortSignal): Promise<LockedKeys>;
}

/** The keys, as the holder of the lock changes them. A change rejects once the lock is lost. */
export interface LockedKeys {
  /** Aborts when the lock is lost. */
  readonly signal: AbortSignal;
  put(key: string, value: Uint8Array, signal: AbortSignal): Promise<unknown>;
  delete(key: string, signal: AbortSignal): Promise<unknown>;
  release(): Promise<unknown>;
}

/** Users see neither the keys nor the lock. */
export function keysInStore(client: FlotillaClient): RecordKeys {
  const own = (guard?: Lock): Keyspace => inScope(client, { keyspace: upkeepKeyspace(GROUP_OF_KEYS), guard });
  return {
    clusterId: client.clusterId,
    get: async (key, signal) => (await own().get(key, { signal }))?.value,
    put: (key, value, signal) => own().put(key, value, { signal }),
    async lock(wait) {
      const lock = await own().lock(LOCK_NAME, { signal: wait, ttlMs: LOCK_TTL_MS });
      const guarded = own(lock);
      return {
        signal: lock.signal,
        put: (key, value, signal) => guarded.put(key, value, { signal }),
        delete: (key, signal) => guarded.delete(key, { signal }),
        release: () => lock.release(),
      };
    },
  };
}
