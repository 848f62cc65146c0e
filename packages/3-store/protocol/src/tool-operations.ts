import { oneOf, TEXT } from '@flotilla/errors/internal';
import { checked, FLAG, GROUPS_AT_MOMENT, ID, optional, upTo } from './admin-fields.js';
import type { Operation } from './admin-row.js';
import type { PointAnswer } from './admin-reports.js';
import type { Moment } from './moment.js';
import {
  TENANT_SORTS,
  TOP_TENANTS_INTERVAL_MS_MAX,
  TOP_TENANTS_MAX,
  type TopTenantReport,
  type TopTenantsQuestion,
} from './top-tenants.js';

/** More rows of `AdminOperations`, which only the command line and backups call. So a page does not download them. */
export class ToolOperations {
  /** The busiest and the largest tenants of the asked node, in any order. */
  readonly topTenants: Operation<TopTenantsQuestion, readonly TopTenantReport[]> = {
    action: 'measuring tenants',
    role: 'read-only',
    effect: 'read',
    args: {
      sort: checked(oneOf(...TENANT_SORTS)),
      limit: upTo(TOP_TENANTS_MAX),
      intervalMs: upTo(TOP_TENANTS_INTERVAL_MS_MAX),
      database: optional(checked<string>(TEXT)),
      onlyCalled: optional(FLAG),
    },
    result: [{ database: 'text', group: 'number', bytes: 'number', calls: 'number', runMs: 'number' }],
  };

  /**
   * All token keys and revocations for a backup, in group 0's encoding and hexadecimal. Of the answers of two nodes,
   * the one with the higher version is newer.
   */
  readonly accessExport: Operation<object, { version: number; state: string }> = {
    action: 'reading token keys and revocations',
    role: 'read-only',
    effect: 'read',
    result: { version: 'number', state: 'text' },
  };

  /** Makes one attempt to find a moment of all groups, which the servers then keep. */
  readonly backupBegin: Operation<object, Moment> = {
    action: 'beginning a backup',
    role: 'read-only',
    effect: 'read',
    result: { id: 'number', groups: [{ group: 'number', revision: 'number', splits: 'number' }], vshards: 'list' },
  };

  /** Keeps these groups of a moment for another while, and releases its others. */
  readonly backupKeep: Operation<Pick<Moment, 'id' | 'groups'>, void> = {
    action: 'continuing a backup',
    role: 'read-only',
    effect: 'read',
    args: { id: ID, groups: GROUPS_AT_MOMENT },
  };

  /** Records that a backup is complete, for the metric. */
  readonly backupRecord: Operation<object, void> = {
    action: 'recording a backup',
    role: 'read-only',
    effect: 'idempotent',
  };

  /** Has the asked member take a point. It refuses with NotReady if it does not become the writer at once. */
  readonly backupWrite: Operation<object, PointAnswer> = {
    action: 'writing a point of the backups',
    role: 'read-only',
    effect: 'idempotent',
    result: {},
    isSlow: true,
  };
}
