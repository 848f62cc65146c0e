// A member with tenants and automatic backups, as a child process of the benchmark.
import type { BackupsOptions } from 'flotilla';
import { replicateSqlite, type TenantsMember } from 'flotilla/sqlite';
import { answerCalls, cpuSeconds } from '../processes/remote.js';
import { commands, migrations, queries } from '../tenants/tenant-code.js';

/** The fields of the event `backup.stored`, and the most memory that the process had during the run. */
export interface StoredRun {
  readonly objects: number;
  readonly bytes: number;
  readonly ms: number;
  readonly peakBytes: number;
  /** Of all threads, since the call. */
  readonly cpuSeconds: number;
}

export interface Bucket {
  readonly to: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  readonly encryptionKey: string;
}

export interface BackupProcess {
  /** With a bucket, the first run waits for `nextRun`. */
  start(options: {
    listen: string;
    advertise: string;
    seeds: string[];
    folder: string;
    bucket?: Bucket;
  }): Promise<void>;
  stop(): Promise<void>;
  /** Runs SQL in each of these tenants. */
  run(tenants: readonly string[], sql: string): Promise<void>;
  memoryBytes(): number;
  nextRun(): Promise<StoredRun>;
  /** Copies a tenant out of the newest point. */
  restore(tenant: string, bucket: Bucket): Promise<void>;
}

const PATIENT = { timeoutMs: 600_000 };
/** Long enough to change tenants between two runs. */
const EVERY_MS = 10_000;
const CALLERS = 24;

let member: TenantsMember<typeof commands, typeof queries>;
const mayBegin = Promise.withResolvers<void>();
let stored = Promise.withResolvers<Omit<StoredRun, 'peakBytes' | 'cpuSeconds'>>();

function noteEvent(line: string): void {
  const record = JSON.parse(line) as StoredRun & { readonly event: string };
  if (record.event === 'backup.stored') stored.resolve(record);
  if (record.event === 'backup.failed') stored.reject(new Error(line));
}

function optionOf({ credentials, ...bucket }: Bucket): BackupsOptions {
  return { ...bucket, everyMs: EVERY_MS, credentials: () => mayBegin.promise.then(() => credentials) };
}

answerCalls<BackupProcess>({
  async start({ bucket, ...options }) {
    const own = { backups: bucket && optionOf(bucket), log: noteEvent, logFormat: 'json' } as const;
    member = await replicateSqlite({ ...options, ...own, numGroups: 16, migrations, commands, queries });
    await member.ready();
  },
  stop: () => member.stop(),
  async run(tenants, sql) {
    const left = tenants.values();
    const caller = async (): Promise<void> => {
      for (const tenant of left) await member.of(tenant, PATIENT).run(sql);
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
  },
  memoryBytes: () => process.memoryUsage().rss,
  async nextRun() {
    stored = Promise.withResolvers();
    mayBegin.resolve();
    const cpuBefore = cpuSeconds();
    let peakBytes = 0;
    const timer = setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage().rss)), 50);
    const { objects, bytes, ms } = await stored.promise;
    clearInterval(timer);
    return { objects, bytes, ms, peakBytes, cpuSeconds: cpuSeconds() - cpuBefore };
  },
  restore: async (key, { to, ...access }) => void (await member.copyFrom(to, { key, ...access })),
});
