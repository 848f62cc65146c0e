import { type DatabaseCode, loadEngine } from '@flotilla/sqlite-engine/internal/temporary';
import { JOURNAL } from '../tenants/journal-database.js';
import { TenantProcess } from '../tenants/tenant-process.js';
import { TenantWorkload } from '../tenants/tenant-workload.js';
import type { ApplicationLife } from '../world/application.js';
import type { Subject } from './subject.js';

/** Options for `tenantSubject`. */
export interface TenantSubjectOptions {
  /** The release of a process that starts now (default: `JOURNAL`). Its migrations must be a list, not a folder. */
  readonly releaseFor?: (life: ApplicationLife) => DatabaseCode;
}

/** Members with a real SQLite database for each tenant, and their clients. It needs Node or Deno. */
export async function tenantSubject({ releaseFor = () => JOURNAL }: TenantSubjectOptions = {}): Promise<Subject> {
  const engine = await loadEngine();
  const processes = new Map<string, TenantProcess>();
  return {
    raisesLevelAtOnce: true,
    application: {
      isOnDisk: true,
      open(life) {
        const process = new TenantProcess(life, engine.loadDatabase(releaseFor(life)), engine.createFolder());
        processes.set(life.node, process);
        return process;
      },
    },
    workload(context) {
      processes.clear();
      return new TenantWorkload(context, { processes, rowsOf: engine.rowsOf });
    },
  };
}
