import type { Instances, MigrationProgress, UntypedMachine } from '@flotilla/client';
import type { ConnectionOptions } from '../cli/command-options.js';
import { json, line } from '../output/print.js';

/** Migrates all instances of a machine, or all tenants, and prints the progress. */
export async function migrateAll(
  all: Instances<UntypedMachine>,
  what: 'instances' | 'tenants',
  options: ConnectionOptions,
): Promise<void> {
  let shownPercent = 0;
  const onProgress = ({ done, checked }: MigrationProgress): void => {
    const percent = 10 * Math.floor(10 * done);
    if (options.json !== true && percent > shownPercent && done < 1) line(`${percent} %, ${checked} checked`);
    shownPercent = percent;
  };
  const { checked, migrated } = await all.migrateAll({ onProgress });
  if (options.json === true) json({ checked, migrated });
  else line(`migrated ${migrated} of ${checked} ${what}`);
}
