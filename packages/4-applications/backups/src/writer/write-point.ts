import { linkedAbort } from '@flotilla/client/internal';
import {
  type BackupContext,
  Coordinators,
  headOf,
  MomentSource,
  newestAccess,
  statusesOf,
} from '@flotilla/client/internal/backup';
import { isFlotillaError, timedOut } from '@flotilla/errors/internal';
import type { GroupAtMoment } from '@flotilla/protocol/internal';
import { backoffMs } from '@flotilla/runtime/internal';
import { type OwnPages, tenantName } from '@flotilla/tenants/internal';
import type { PointFacts } from '../format/index-format.js';
import type { ListedTenant } from '../format/listed-tenant.js';
import type { IndexName } from '../format/object-names.js';
import { copyGroup, type Pass } from './copy-group.js';
import { followSplits } from './moved-tenants.js';
import type { RunOutput } from './run-output.js';

/** So many groups are copied at once, so that the round trips of one do not leave the link idle. */
const GROUPS_AT_ONCE = 3;
/**
 * Members keep old keys and pages for a moment. So a slow run gives its moment up, and goes on with a new one. Each
 * further moment may last twice as long, so that the run ends even if it must compare very much (ms).
 */
const MOMENT_LIMITS = { firstMs: 5 * 60_000, maxMs: 60 * 60_000 };
const PASSES_MAX = 8;

export interface PointContext extends BackupContext {
  readonly ownPages: OwnPages;
  /** The release that writes it. */
  readonly software: string;
  /** The time in ms since 1970. If it errs, it is late. */
  readonly timeMs: () => number;
}

export interface WrittenPoint {
  readonly index: IndexName;
  /** The names of the tenants of which no member had a good copy. */
  readonly lacks: readonly string[];
  readonly access: PointFacts['access'];
  /** Sets the time of the cluster's last backup. Never rejects. */
  announce(): Promise<void>;
}

/**
 * Copies what has changed since the newest index of a series, and adds a point that shows one moment of the cluster.
 */
export async function writePoint(context: PointContext, output: RunOutput): Promise<WrittenPoint> {
  for (let passes = 1; ; passes++) {
    const answers = await statusesOf(context);
    const coordinators = new Coordinators(context, answers);
    const moment = await coordinators.findMoment();
    // Only now is it certain that the moment has no later write.
    const time = context.timeMs();
    const end = linkedAbort(context.signal);
    const limitMs = backoffMs(MOMENT_LIMITS, passes);
    const tooSlow = timedOut('copying one moment of the cluster', limitMs);
    const timer = context.runtime.setTimer(limitMs, () => end.abort(tooSlow));
    const source = new MomentSource({ ...context, signal: end.signal }, answers, coordinators, moment);
    let [point, lacked]: [PointFacts | undefined, ListedTenant[]] = [undefined, []];
    try {
      // The cluster may have got its first database just before the moment.
      const now = { layout: source.layout, answers: await statusesOf(context) };
      const head = headOf(now, { clusterId: context.client.clusterId, time, software: context.software });
      const [hasTenants, access] = [head.hasTenants === true, await newestAccess(context, answers)];
      followSplits(output.open.entries, source.layout);
      const knownKeys = output.open.entries.keysByPrefix('rcb');
      lacked = await copyGroups({ ...context, signal: end.signal, source, output, hasTenants, knownKeys }, end);
      point = { head, hasTenants, access, revisions: moment.groups.map(({ revision }) => revision) };
    } catch (error) {
      const cause: unknown = end.signal.aborted ? end.signal.reason : error;
      if (passes === PASSES_MAX || (cause !== tooSlow && !isFlotillaError(cause, 'Compacted'))) throw cause;
    } finally {
      timer.cancel();
      end.abort();
      await source.release();
    }
    if (point !== undefined) {
      const index = await output.writeIndex(lacked.length === 0 ? 'point' : 'incomplete', time, point);
      return {
        index,
        access: point.access,
        lacks: lacked.map(({ key }) => tenantName(key)),
        announce: () => coordinators.record(),
      };
    }
    await output.saveProgress();
  }
}

/** Ends only when no copy changes entries any more. The first failure stops all copies, and is the reason of `end`. */
async function copyGroups(pass: Pass, end: AbortController): Promise<ListedTenant[]> {
  const groups: GroupAtMoment[] = [...pass.source.groups.values()];
  const lacked: ListedTenant[][] = [];
  async function copyOneByOne(): Promise<void> {
    for (let next = groups.shift(); next !== undefined && !end.signal.aborted; next = groups.shift()) {
      lacked.push(await copyGroup(pass, next));
      pass.source.finish(next.group);
    }
  }
  await Promise.all(
    Array.from({ length: GROUPS_AT_ONCE }, () => copyOneByOne().catch((error: unknown) => end.abort(error))),
  );
  end.signal.throwIfAborted();
  return lacked.flat();
}
