import { databaseMachine, machinesByName } from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { type SqliteDefinition, loadEngine } from '@flotilla/sqlite-engine/internal/temporary';
import { JOURNAL } from '../tenants/journal-database.js';
import { TenantProcess } from '../tenants/tenant-process.js';
import { TENANT_KEYS, type TenantMembers, TenantWorkload } from '../tenants/tenant-workload.js';
import type { ApplicationLife } from '../world/application.js';
import { withFrequentSplits } from './frequent-splits.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** Options for `tenantSubject`. */
export interface TenantSubjectOptions {
  /**
   * The release of a process that starts now. Its migrations must be a list, not a folder. By default, all have
   * `JOURNAL`, and do not check it.
   */
  readonly releaseFor?: (life: ApplicationLife) => SqliteDefinition;
  /** The clients of a run (default: those of `JOURNAL`). */
  readonly workload?: (context: WorkloadContext, members: TenantMembers) => Workload;
}

/** Members with a real SQLite database for each tenant, and their clients. It needs Node or Deno. */
export async function tenantSubject({ releaseFor, workload }: TenantSubjectOptions = {}): Promise<Subject> {
  const engine = await loadEngine();
  const processes = new Map<string, TenantProcess>();
  return {
    raisesLevelAtOnce: true,
    application: {
      isOnDisk: true,
      open(life) {
        const code = releaseFor?.(life) ?? JOURNAL;
        const machines = machinesByName({ machine: databaseMachine(code, {}) });
        const process = new TenantProcess(life, engine, { machines, code, isChecked: releaseFor !== undefined });
        processes.set(life.node, process);
        return process;
      },
    },
    workload(context) {
      processes.clear();
      const members = { processes, rowsOf: engine.rowsOf };
      return workload?.(context, members) ?? new TenantWorkload(context, members);
    },
  };
}

/** The same members and clients, and an operator who keeps splitting the groups of the tenants. */
export async function tenantSplitSubject(): Promise<Subject> {
  const vshards = TENANT_KEYS.map((key) => vshardOfKey(headKeyOf(key)));
  return withFrequentSplits(await tenantSubject(), vshards);
}
