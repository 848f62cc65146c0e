import { deploysOf, machinesByName, type MachinesByName, storesOfMachines } from '@flotilla/machine/internal';
import type { Gateway } from '@flotilla/gateway';
import { type SqliteDefinition, loadEngine, type TemporaryEngine } from '@flotilla/sqlite-engine/internal/temporary';
import { StoredPoints } from '../backups/stored-points.js';
import { simulatedCodeOf } from '../deploys/simulated-code.js';
import { ACCOUNT_VSHARDS, DATABASES, machinesAfter, MIXED_BANK } from '../tenants/mixed-bank.js';
import { TenantProcess } from '../tenants/tenant-process.js';
import { BackupWorkload, type Bank } from './backup-workload.js';
import { withFrequentSplits } from './frequent-splits.js';
import { withRestoredCopy } from './restored-copy.js';
import type { Subject, WorkloadContext } from './subject.js';

/** Members that the faults restart get later releases. */
const [DEPLOYS, STARTS_PER_DEPLOY] = [2, 6];
/** A new series copies everything. Only a long one has points that build on those before a split (virtual ms). */
const LONG_SERIES_MS = 86_400_000;

/** Keys, a lock, a typed machine and two databases in one cluster, with backups and deploys. It needs Node or Deno. */
export function databaseSubject(): Promise<Subject> {
  return mixedBankWith(() => undefined);
}

/** The same with automatic backups, whose store fails and whose writers crash. Every listed point is restored. */
export function automaticBackupSubject(): Promise<Subject> {
  return mixedBankWith((context) => new StoredPoints(context));
}

/** The same while the groups of the accounts are split again and again. */
export async function splitBackupSubject(): Promise<Subject> {
  return withFrequentSplits(
    await mixedBankWith((context) => new StoredPoints(context, LONG_SERIES_MS)),
    ACCOUNT_VSHARDS,
  );
}

async function mixedBankWith(pointsOf: (context: WorkloadContext) => StoredPoints | undefined): Promise<Subject> {
  const engine = await loadEngine();
  let starts = 0;
  const nextRelease = (): MachinesByName =>
    machinesByName({ machines: machinesAfter(Math.min(DEPLOYS, Math.floor(starts++ / STARTS_PER_DEPLOY))) });
  return {
    raisesLevelAtOnce: true,
    application: {
      isOnDisk: true,
      open: (life) => new TenantProcess(life, engine, { machines: nextRelease(), isChecked: true }),
    },
    workload(context) {
      starts = 0;
      return new BackupWorkload(context, { ...MIXED_BANK, withRestored: restoringWith(engine) }, pointsOf(context));
    },
  };
}

function restoringWith(engine: TemporaryEngine): Bank['withRestored'] {
  return async (backup, runtime, read) => {
    using folder = engine.createFolder();
    const machines = machinesAfter(DEPLOYS);
    const opened = Promise.withResolvers<Gateway['client']>();
    const client: Gateway['client'] = async (call) => (await opened.promise)(call);
    const named = machinesByName({ machines });
    const { groups } = storesOfMachines(named, { client, printsFailures: false });
    deploysOf(groups, { client, code: simulatedCodeOf(named) });
    const loaded = DATABASES.map(
      async (name) => [name, await engine.loadDatabase(machines[name] as object as SqliteDefinition)] as const,
    );
    const databases = new Map(await Promise.all(loaded));
    const parts = { groups, runtime, databases, markFolder: () => Promise.resolve() };
    const member = await engine.startMember(folder, parts);
    try {
      return await withRestoredCopy(
        backup,
        { runtime, groups, machineFolders: folder.machineFolders, started: opened.resolve },
        read,
      );
    } finally {
      member.stop();
    }
  };
}
