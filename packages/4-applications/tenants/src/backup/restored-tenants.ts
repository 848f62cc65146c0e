import { compare } from '@flotilla/bytes';
import type { StateMachine } from '@flotilla/cluster';
import { internalError } from '@flotilla/errors/internal';
import type { GroupParts } from '@flotilla/kv/internal/backup';
import { partsOfQualifiedKey, type StoredPair, toOneByteString } from '@flotilla/protocol/internal';
import { encodeFrames, framesOfDatabases, type SnapshotFrame } from '../format/snapshot-frames.js';
import {
  checkTenantKey,
  databaseOf,
  decodeRecord,
  recordIn,
  storedKeyOfTenant,
  tenantOfStoredKey,
} from '../format/tenant-record.js';

const FIRST_VERSION = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };

/**
 * The state of a group with tenants, streamed from its part of a backup. It holds the group's pairs in memory, since a
 * snapshot has them last. It is a state machine only so that it can be wrapped.
 */
export function restoredTenants(
  parts: GroupParts,
  storeOf: (pairs: AsyncIterable<readonly StoredPair[]>) => StateMachine,
): StateMachine {
  const pairs: StoredPair[] = [];
  /** Those of the copies, by their stored keys. */
  const records = new Map<string, Uint8Array>();
  const databases = new Set<string>();
  async function* frames(): AsyncGenerator<SnapshotFrame, void, undefined> {
    let begun: string | undefined;
    for await (const part of parts) {
      if (part.kind === 'pairs') {
        for (const pair of part.pairs)
          pairs.push({ ...pair, key: new Uint8Array(pair.key), value: new Uint8Array(pair.value) });
        continue;
      }
      const { block } = part;
      if (block.kind === 'laterPair') {
        const { key, value, expiresAt } = block;
        pairs.push({ ...FIRST_VERSION, key: new Uint8Array(key), value: new Uint8Array(value), expiresAt });
        continue;
      }
      if (block.kind === 'pages') {
        yield { ...block, kind: 'piece' };
        continue;
      }
      if (begun !== undefined)
        yield { kind: 'tenantEnd', pages: block.kind === 'end' ? decodeRecord(block.record).pages : 0 };
      if (begun !== undefined && block.kind === 'end') {
        records.set(storedKeyOfTenant(begun), new Uint8Array(block.record));
        databases.add(databaseOf(begun));
      }
      begun = block.kind === 'begin' ? checked(block.key) : undefined;
      if (begun !== undefined) yield { kind: 'tenant', key: begun };
    }
    if (begun !== undefined) yield { kind: 'tenantEnd', pages: 0 };
    yield* framesOfDatabases([...databases]);
    yield { kind: 'end', largeChanges: [] };
  }
  async function* keptPairs(): AsyncGenerator<readonly StoredPair[], void, undefined> {
    pairs.sort((one, other) => compare(one.key, other.key));
    /** The record of a tenant that the backup lacks. Its timers follow, and would create it anew. */
    let lacked: string | undefined;
    yield pairs.flatMap((pair) => {
      const key = toOneByteString(pair.key);
      if (lacked !== undefined && key.startsWith(lacked)) return [];
      const isRecord = recordIn(pair.value) !== undefined && tenantOfStoredKey(key) !== undefined;
      const value = isRecord ? records.get(key) : pair.value;
      if (value === undefined) lacked = key;
      return value === undefined ? [] : [{ ...pair, value }];
    });
  }
  async function* read(): AsyncGenerator<Uint8Array, void, undefined> {
    yield* encodeFrames(frames());
    yield* storeOf(keptPairs()).snapshot().read();
  }
  return { snapshot: () => ({ read, release: () => undefined }), apply: readOnly, restore: readOnly };
}

function checked(qualified: string): string {
  const { database, key } = partsOfQualifiedKey(qualified);
  return checkTenantKey(key || undefined, database);
}

function readOnly(): never {
  throw internalError('the state of a backup is only read');
}
