import { toHex } from '@flotilla/bytes/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import { callOf, type MigrationAnswer, settle } from '@flotilla/machine-format/internal';
import { headKeyOf, tagOfVshard } from '@flotilla/protocol/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { linkedAbort } from '../request/long-calls.js';
import type { CallerParts } from './caller-parts.js';
import type { MigrateAllOptions, MigrationProgress } from './listing-api.js';
import { askMember } from './send-calls.js';

/** The groups that are asked at a time. Each member walks at its own pace, however many of them it leads. */
const GROUPS_AT_ONCE = 32;

/** Has the leaders migrate their instances, until one of them has vouched for each vShard. So a split loses none. */
export async function migrateAll(
  parts: CallerParts,
  machine: string,
  options: MigrateAllOptions,
): Promise<MigrationProgress> {
  // If one group refuses, a request that is still being retried must not begin a migration later.
  const ended = linkedAbort(options.signal);
  try {
    return await askLeaders(parts, machine, { ...options, signal: ended.signal });
  } finally {
    ended.abort();
  }
}

async function askLeaders(
  parts: CallerParts,
  machine: string,
  { onProgress, ...options }: MigrateAllOptions,
): Promise<MigrationProgress> {
  const open = new Set(Array(VSHARD_COUNT).keys());
  const ended = { checked: 0, migrated: 0 };
  const failed: NonNullable<MigrationAnswer['failures']>[] = [];
  const id = toHex(parts.runtime.randomBytes(8));
  const ask = async (vshard: number): Promise<MigrationAnswer> => {
    // An answer that has left out this vShard must not be given again.
    const batch = { question: 'migrate', calls: [callOf(`${id} ${vshard}`, [])] } as const;
    return settle(
      (await askMember(parts, headKeyOf(tagOfVshard(vshard), machine), batch, options)) as Uint8Array,
    ) as MigrationAnswer;
  };
  for (;;) {
    const oneOfEachGroup = new Map([...open].map((vshard) => [parts.groupOf(vshard), vshard]));
    const running = { checked: 0, migrated: 0 };
    for (const { checked, migrated, finished, failures } of await Promise.all(
      [...oneOfEachGroup.values()].slice(0, GROUPS_AT_ONCE).map(ask),
    )) {
      const sums = finished.length > 0 ? ended : running;
      sums.checked += checked;
      sums.migrated += migrated;
      if (failures !== undefined) failed.push(failures);
      for (const vshard of finished) open.delete(vshard);
    }
    const progress = {
      checked: ended.checked + running.checked,
      migrated: ended.migrated + running.migrated,
      done: 1 - open.size / VSHARD_COUNT,
    };
    onProgress?.(progress);
    if (open.size > 0) continue;
    if (failed[0] === undefined) return progress;
    const count = failed.reduce((sum, each) => sum + each.count, 0);
    throw invalidConfig('migrations', `all tenants are migrated but ${count}, such as this: ${failed[0].first}`);
  }
}
