import { mkdirSync, rmSync } from 'node:fs';
import { PAGE_BYTES, TENANT_BYTES_DEFAULT } from '@flotilla/tenants/internal';
import type { SqliteDefinition } from '../database-api.js';
import { SqliteScheduler } from '../sqlite-scheduler.js';
import { tenantDefinitionOf } from '../tenant-definition.js';
import type { DatabaseOrigin, LoadedDatabase } from './engine-api.js';

/** @throws {FlotillaError} InvalidArgument, InvalidConfig */
export async function loadDatabase(
  code: SqliteDefinition,
  tenantBytesMax: number = TENANT_BYTES_DEFAULT,
  { release, module, imports = [] }: DatabaseOrigin = {},
): Promise<LoadedDatabase> {
  const definition = await tenantDefinitionOf(code);
  return {
    tenantBytesMax,
    async startRunner(scratch, runtime) {
      rmSync(scratch, { recursive: true, force: true });
      mkdirSync(scratch, { recursive: true });
      const runner = new SqliteScheduler({
        ...definition,
        runtime,
        release,
        module,
        imports,
        threadSource: undefined,
        scratch: `${scratch}/`,
        pagesMax: Math.floor(tenantBytesMax / PAGE_BYTES),
        share: 1,
      });
      await runner.start();
      return runner;
    },
  };
}
