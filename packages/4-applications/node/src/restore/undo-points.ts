// The point that is taken before a restore has the damage that the restore mends. So a later restore that names no time
// must not take it for the newest point. The cluster remembers which points those are.
import { keysInStore, readRecord, type TimeSpan } from '@flotilla/backups/internal';
import { toHex } from '@flotilla/bytes/internal';
import type { FlotillaClient, TakenPoint } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { DIRECTORY_KEYSPACE, UNDO_POINTS_PREFIX } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';

/** By then, an ordinary point has followed (ms). */
const KEPT_MS = 32 * 86_400_000;

export async function hasAutomaticBackups({ admin }: FlotillaClient): Promise<boolean> {
  return (await admin.statuses()).some((answer) => answer.reachable && answer.report['backups'] !== undefined);
}

/** Rejects as `backupNow` does. */
export async function takeUndoPoint(client: FlotillaClient, signal: AbortSignal): Promise<TakenPoint> {
  const key = UNDO_POINTS_PREFIX + toHex(systemRuntime.randomBytes(8));
  const note = (span: TimeSpan): Promise<unknown> =>
    client.put(key, JSON.stringify(span), { keyspace: DIRECTORY_KEYSPACE, ttlMs: KEPT_MS });
  const afterMs = (await readRecord(keysInStore(client), signal)).lastPoint?.timeMs ?? 0;
  // The point may be stored although this command is interrupted.
  await note({ afterMs });
  const point = await client.admin.backupNow({ signal }).catch(async (error: unknown) => {
    if (!signal.aborted && isFlotillaError(error) && error.outcome === 'definite')
      await client.delete(key, { keyspace: DIRECTORY_KEYSPACE });
    throw error;
  });
  await note({ afterMs: point.timeMs - 1, untilMs: point.timeMs });
  return point;
}

export async function undoPointSpans(client: FlotillaClient, signal: AbortSignal): Promise<TimeSpan[]> {
  const spans: TimeSpan[] = [];
  for await (const pair of client.scan({ prefix: UNDO_POINTS_PREFIX }, { keyspace: DIRECTORY_KEYSPACE, signal }))
    spans.push(pair.json<TimeSpan>());
  return spans;
}
