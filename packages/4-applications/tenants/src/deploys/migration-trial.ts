// A migration that works on an empty database may fail on any that has a row. So a member tries new ones on copies of
// a few tenants, before it is ready. Each copy must also end with the schema of a new tenant.
import type { FlotillaClient } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { type FlotillaError, invalidConfig, isFlotillaError } from '@flotilla/errors/internal';
import { instancesPrefix, keyspacePrefix, toOneByteString } from '@flotilla/protocol/internal';
import { withDeadline } from '@flotilla/runtime';
import { ReceivedFile } from '../files/received-file.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { recordIn, tenantOfStoredKey } from '../format/tenant-record.js';
import { SCHEMAS_DIFFER } from '../leader/runner.js';
import { copyOfTenant } from '../admin/admin-requests.js';
import type { DatabaseMember } from '../tenant-member.js';
import { ADVICE_FOR_DEVELOPERS } from './deploy-rules.js';
import { UNLESS_IT_DAMAGES } from '@flotilla/machine/internal';

/** So many tenants are tried, and at most so many more for their schemas. They are chosen among so many. */
const SAMPLE = { size: 5, forSchemas: 10, among: 10_000 };
/** Tenants above 32 MiB are tried only if there are no others, and those above 1 GiB never. */
const PAGES_MAX = { usual: 8_192, most: 262_144 };
/** The trial ends after this time, with the results that it has (ms). */
const TRIAL_MS = 15_000;

/** The spec of a migration alone. The limit on size is only for commands. */
const NO_CALLS = {
  kind: 'queries',
  mustMigrate: true,
  version: 1,
  limit: { pages: Infinity, quota: 'tenant', pagesAfterDelete: Infinity },
  recursionMs: Infinity,
  requests: [],
} as const;

export interface ListedTenant {
  readonly key: string;
  readonly pages: number;
  /** See `TenantRecord`. */
  readonly schema: number;
  readonly migrations?: number;
}

/** The first tenants of a database. */
export async function someTenants(
  client: FlotillaClient,
  { database, signal }: DatabaseMember,
): Promise<ListedTenant[]> {
  const tenants: ListedTenant[] = [];
  for await (const pair of client.scan({ prefix: instancesPrefix(database) }, { signal })) {
    const [key, record] = [tenantOfStoredKey(keyspacePrefix(0) + toOneByteString(pair.key)), recordIn(pair.value)];
    if (key === undefined || record === undefined) continue;
    if (
      tenants.push({ key, pages: record.pages, schema: record.schema, migrations: record.migrations }) === SAMPLE.among
    )
      break;
  }
  return tenants;
}

/** The most migrations that any tenant of a database was given. It reads the records of all. */
export async function mostMigrations(client: FlotillaClient, { database, signal }: DatabaseMember): Promise<number> {
  let most = 0;
  for await (const { value } of client.scan({ prefix: instancesPrefix(database) }, { signal }))
    most = Math.max(most, recordIn(value)?.migrations ?? 0);
  return most;
}

/** Tenants without rows prove nothing, so it takes them from the larger half. The smallest comes first. */
export function sampleOf(tenants: readonly ListedTenant[]): ListedTenant[] {
  const upTo = (pagesMax: number): ListedTenant[] =>
    tenants.filter(({ pages }) => pages <= pagesMax).sort((one, other) => one.pages - other.pages);
  const usual = upTo(PAGES_MAX.usual);
  if (usual.length < SAMPLE.size)
    return upTo(usual.length < 2 ? PAGES_MAX.most : PAGES_MAX.usual).slice(0, SAMPLE.size);
  const larger = usual.slice(-Math.max(SAMPLE.size, Math.ceil(usual.length / 2)));
  const step = (larger.length - 1) / (SAMPLE.size - 1);
  return Array.from({ length: SAMPLE.size }, (_, at) => larger[Math.round(at * step)] as ListedTenant);
}

/**
 * Perhaps only a few tenants have met a release that was taken back. So this gives the smallest tenant for each list of
 * migrations that no tenant of the sample has got last.
 */
export function withOtherSchemas(tenants: readonly ListedTenant[], sample: readonly ListedTenant[]): ListedTenant[] {
  // A file that was copied in may have more migrations than its list.
  const kindOf = ({ schema, migrations }: ListedTenant): string => `${schema} ${migrations}`;
  const seen = new Set(sample.map(kindOf));
  const smallestFirst = tenants.filter(({ pages }) => pages <= PAGES_MAX.most).sort((a, b) => a.pages - b.pages);
  const others = smallestFirst.filter((each) => !seen.has(kindOf(each)) && seen.add(kindOf(each)));
  return others.slice(0, SAMPLE.forSchemas);
}

/** What a trial needs. */
export interface Trial {
  readonly member: DatabaseMember;
  readonly client: FlotillaClient;
  /** It is emptied at each start. */
  readonly scratch: string;
  /** See `RunSpec`. */
  readonly reverted: readonly string[];
  readonly deployed: readonly string[] | undefined;
}

/**
 * Rejects with InvalidConfig if the migrations fail for most of a sample, or leave any tenant with another schema. A
 * tenant that cannot be copied does not count. But if none could, it rejects with that error, so that the trial is
 * repeated.
 */
export async function tryMigrations(trial: Trial, tenants: readonly ListedTenant[]): Promise<void> {
  const sample = sampleOf(tenants);
  const others = trial.deployed === undefined ? [] : withOtherSchemas(tenants, sample);
  const { runtime, signal } = trial.member;
  const failures: FlotillaError<'InvalidConfig'>[] = [];
  const until = runtime.now() + TRIAL_MS;
  const tooLong = new Error('the trial takes too long');
  let [passed, passing]: [number, Error | undefined] = [0, undefined];
  for (const tenant of [...sample, ...others]) {
    const counts = sample.includes(tenant);
    let hasBegun = false;
    const ms = Math.max(1, until - runtime.now());
    try {
      await withDeadline(runtime, { ms, signal, expired: () => tooLong }, (ended) =>
        tryOn(trial, tenant.key, ended, () => (hasBegun = true)),
      );
      if (counts) passed++;
    } catch (error) {
      // One that takes long has not failed at once, as a mistake does. But its group may also be away.
      if (error === tooLong) {
        if (hasBegun && counts) passed++;
        else passing = tooLong;
        break;
      }
      if (isFlotillaError(error, 'InvalidConfig') && error.details.key === SCHEMAS_DIFFER) throw twoSchemas(error);
      if (!counts) continue;
      if (isFlotillaError(error, 'InvalidConfig')) failures.push(error);
      else if (!isFlotillaError(error, 'StorageCorrupt') && !isFlotillaError(error, 'StorageFull'))
        passing = error as Error;
    }
  }
  const [first] = failures;
  if (passed + failures.length === 0 && passing !== undefined) throw passing;
  if (first === undefined || failures.length <= passed) return;
  const tried = `It was tried on copies of ${passed + failures.length} tenants, and failed for ${failures.length}`;
  throw invalidConfig(first.details.key, `${first.details.reason}. ${tried}`, { cause: first });
}

function twoSchemas(cause: FlotillaError<'InvalidConfig'>): FlotillaError {
  const reason =
    `old tenants would end with another schema than new ones: ${cause.details.reason}. A migration does not run again ` +
    `where its earlier text has run, and going back undoes none. So, ${UNLESS_IT_DAMAGES}, put each migration that has ` +
    'run back as it was, and make your change in a new one after them. If it does damage, restore the tenants that ran ' +
    'it. A tenant that no backup has can be copied out with flotilla tenant copy-to, taken back to the earlier schema and ' +
    'history with sqlite3, and copied in again. If tenants differ only in constraints or indexes, add a migration that rebuilds those. ' +
    ADVICE_FOR_DEVELOPERS;
  return invalidConfig('migrations', reason, { cause });
}

async function tryOn(
  { member, client, scratch, reverted, deployed }: Trial,
  key: string,
  signal: AbortSignal,
  begun: () => void,
): Promise<void> {
  const { disk, runner, runtime } = member;
  const stem = `${scratch}/trial-${Math.floor(runtime.random() * 2 ** 32)}`;
  const paths = { folder: scratch, file: `${stem}.sqlite`, checksums: `${stem}.sums` };
  try {
    using file = new ReceivedFile(disk, paths);
    for await (const step of copyOfTenant(callerPartsOf(client), key, { signal })) {
      if (step.kind !== 'pieces') continue;
      begun();
      for (const piece of step.pieces) file.add(piece);
      if (step.record === undefined) continue;
      file.end(step.record.pages);
      const growthPagesMax = Math.floor(((await disk.freeBytes()) ?? Infinity) / 3 / PAGE_BYTES);
      const spec = { ...NO_CALLS, key, paths, record: step.record, growthPagesMax, reverted, deployed };
      (await runner.run(spec))[Symbol.dispose]();
    }
  } finally {
    runner.release(paths.file);
    disk.remove(paths.file);
    disk.remove(paths.checksums);
  }
}
