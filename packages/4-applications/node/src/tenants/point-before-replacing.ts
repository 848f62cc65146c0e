// A tenant that is replaced loses its writes since the last point of the automatic backups. So a point is taken first.
import type { FlotillaClient, InstanceOptions } from '@flotilla/client';
import { untilAborted } from '@flotilla/client/internal';
import { FlotillaError, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import { WORK_SUFFIX } from '@flotilla/machine-format/internal';
import { RESERVED_PREFIX } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { headOfTenant, tenantName } from '@flotilla/tenants/internal';
import { hasAutomaticBackups, takeUndoPoint } from '../restore/undo-points.js';

/** A bulk copy shares a point for this long (ms). An older point may have been pruned. */
const SHARED_MS = 600_000;
/** No key begins like this, and every group answers a read of it. */
const IN_ALL_GROUPS = { prefix: `${RESERVED_PREFIX.machine}!` };

interface SharedPoint {
  readonly begunAt: number;
  /** By group, a revision whose writes the point has. Undefined if the cluster has no automatic backups. */
  readonly revisions: Promise<ReadonlyMap<number, number> | undefined>;
  readonly stored: Promise<unknown>;
}

const lastPoints = new WeakMap<FlotillaClient, SharedPoint>();

/**
 * Resolves once a point has the tenant as it is now. It takes none if the tenant is missing, if the cluster has no
 * automatic backups, or if the tenant has not changed since the point of an earlier call.
 *
 * Rejects as `backupNow` does.
 */
export async function takePointBeforeReplacing(
  client: FlotillaClient,
  key: string,
  { signal = new AbortController().signal, timeoutMs }: InstanceOptions,
): Promise<void> {
  const [head, call] = [headOfTenant(key), { signal, ...(timeoutMs !== undefined && { timeoutMs }) }];
  const [record, work] = await Promise.all([client.range(head, call), client.get(head + WORK_SUFFIX, call)]);
  if (record.kvs[0] === undefined) return;
  const change = {
    group: record.revisions[0]?.group ?? 0,
    revision: Math.max(record.kvs[0].modRevision, work?.modRevision ?? 0),
  };
  try {
    await untilAborted(pointWith(client, change), signal);
  } catch (error) {
    const cause = toFlotillaError(error);
    const { code, details } = cause;
    const why = `${tenantName(key)} was not replaced, since no point of the backups could be taken first`;
    const message = `${why}: ${reasonOf(cause)}. To replace it without a way back, set the option point to false`;
    throw new FlotillaError(code, { message, details, cause, outcome: 'definite' });
  }
}

async function pointWith(client: FlotillaClient, change: { group: number; revision: number }): Promise<unknown> {
  for (let last = lastPoints.get(client); last !== undefined; last = lastPoints.get(client)) {
    if (systemRuntime.now() - last.begunAt > SHARED_MS) break;
    const revisions = await last.revisions;
    if (revisions === undefined || change.revision <= (revisions.get(change.group) ?? 0)) return last.stored;
    // Otherwise another call has begun a point meanwhile.
    if (lastPoints.get(client) === last) break;
  }
  const revisions = revisionsNow(client);
  // Other calls may wait for it, so no signal ends it.
  const stored = revisions.then((known) => known && takeUndoPoint(client, new AbortController().signal));
  const point = { begunAt: systemRuntime.now(), revisions, stored };
  lastPoints.set(client, point);
  stored.catch(() => lastPoints.get(client) === point && lastPoints.delete(client));
  return stored;
}

async function revisionsNow(client: FlotillaClient): SharedPoint['revisions'] {
  if (!(await hasAutomaticBackups(client))) return undefined;
  const { revisions } = await client.range(IN_ALL_GROUPS);
  return new Map(revisions.map(({ group, revision }) => [group, revision]));
}
