import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { checkSize } from '@flotilla/errors/internal';
import type { RestoreReport } from '@flotilla/machine';
import { decodeSavedWork, encodeKeys, restoreReportOf, SAVED_WORK_BYTES_MAX } from '@flotilla/machine/internal';
import { importMarkOf } from '@flotilla/protocol/internal';
import type { ExtractedTenant } from '../backup/tenant-in-backup.js';
import { tenantName } from '../format/tenant-errors.js';
import { databaseOf, headOfTenant } from '../format/tenant-record.js';
import { restoreTenant, type SourceFile } from './admin-requests.js';

interface Source extends ExtractedTenant {
  readonly file: SourceFile;
  /** Whether the tenant had another key in the backup. Its timers would then do their work twice. */
  readonly isTrialCopy: boolean;
}

/** Replaces a tenant's file and its timers in one step. */
export async function restoreFromBackup(
  parts: CallerParts,
  key: string,
  { file, keys, backupAtMs, clusterId, isTrialCopy }: Source,
  options: InstanceOptions,
): Promise<{ readonly report: RestoreReport; readonly warning: string | undefined }> {
  const work = encodeKeys(isTrialCopy ? [] : keys);
  checkSize('the timers and effects of a tenant in a backup', work.length, SAVED_WORK_BYTES_MAX);
  const saved = decodeSavedWork(work);
  // Its original may still run, and order the same effects.
  if (clusterId !== parts.clusterId()) {
    const { signal, timeoutMs } = options;
    await parts.client.put(importMarkOf(headOfTenant(key)), '', {
      ...(signal && { signal }),
      ...(timeoutMs && { timeoutMs }),
    });
  }
  const report = restoreReportOf(saved, await restoreTenant(parts, key, { file, work }, options), backupAtMs);
  return { report, warning: warningAbout(key, report) };
}

/** What an operator must look at; undefined if nothing. */
function warningAbout(key: string, { backupAtMs, setAside, effects }: RestoreReport): string | undefined {
  const ended = effects.filter(({ hasEnded }) => hasEnded);
  const findings = [];
  if (setAside.length > 0) {
    const names = namesOf(setAside.map(({ command }) => command));
    findings.push(
      `Timers that may have run since then are set aside: ${names}. Retry or drop them: see flotilla machine work ${databaseOf(key)} --timers`,
    );
  }
  if (ended.length > 0) {
    const names = namesOf(ended.map(({ name }) => name));
    findings.push(`Effects that were under way then have ended, and its rows will not hear of that: ${names}`);
  }
  if (findings.length === 0) return undefined;
  return [`${tenantName(key)} is as of ${new Date(backupAtMs).toJSON()}`, ...findings].join('. ');
}

/** As in `2 × bill, 1 × remind`. */
function namesOf(names: readonly string[]): string {
  return Array.from(
    Map.groupBy(names, (name) => name),
    ([name, { length }]) => `${length} × ${name}`,
  ).join(', ');
}
