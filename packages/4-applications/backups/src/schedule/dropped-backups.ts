// A deploy that loses the option must not end the backups in silence.
import { type Codec, decode, equals, utf8Encode } from '@flotilla/bytes/internal';
import type { FlotillaClient } from '@flotilla/client';
import { invalidConfig } from '@flotilla/errors/internal';
import { RESERVED_PREFIX } from '@flotilla/protocol/internal';
import { NOTES } from './backup-notes.js';
import { readRecord, RECORD } from './backup-record.js';
import { KEYS, keysInStore, LOCK_NAME, type RecordKeys } from './record-keys.js';

/** What a member without the option says about backups that the cluster had, and that nobody has turned off. */
export interface DroppedBackups {
  /** The folder or URL; null if no notes name it. */
  readonly to: string | null;
  /** The time of the last point, in ms since 1970. */
  readonly lastPointMs: number;
}

/** @param valueAt The value of the first key with a prefix in the keyspace of `KEYS`, from the member's own replica */
export function droppedBackups(
  clusterId: string | null,
  valueAt: (prefix: string) => Uint8Array | undefined,
): DroppedBackups | undefined {
  const read = <T>(key: string, codec: Codec<T>): T | undefined => {
    const value = valueAt(key);
    try {
      return value && decode(codec, value);
    } catch {
      // A client has overwritten the key. The status must still answer.
      return undefined;
    }
  };
  const record = read(KEYS.record, RECORD);
  if (record?.clusterId !== clusterId || record.lastPoint === undefined) return undefined;
  const off = valueAt(KEYS.off);
  const hasWriter = valueAt(`${RESERVED_PREFIX.lock}${LOCK_NAME}}/`) !== undefined;
  if (hasWriter || (off !== undefined && equals(off, utf8Encode(record.lastPoint.path)))) return undefined;
  return { to: read(KEYS.notes, NOTES)?.to ?? null, lastPointMs: record.lastPoint.timeMs };
}

/** Holds until the next point. @throws {FlotillaError} InvalidConfig while a member has the option */
export async function turnBackupsOff(
  client: FlotillaClient,
  signal: AbortSignal,
  keys: RecordKeys = keysInStore(client),
): Promise<void> {
  const answers = await client.admin.statuses({ signal });
  const nodes = answers.flatMap((each) =>
    each.reachable && each.report['backups'] !== undefined ? each.report.id : [],
  );
  if (nodes.length > 0) {
    const advice = 'Restart them without the setting backupTo, or the option backups, and try again';
    throw invalidConfig('backups', `these nodes still take backups: ${nodes.join(', ')}. ${advice}`);
  }
  const { lastPoint } = await readRecord(keys, signal);
  if (lastPoint !== undefined) await keys.put(KEYS.off, utf8Encode(lastPoint.path), signal);
}
