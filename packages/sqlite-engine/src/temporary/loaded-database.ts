import { mkdirSync, rmSync } from 'node:fs';
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import type { DatabaseCode } from '../database-api.js';
import { SqliteRunner } from '../sqlite-runner.js';
import { tenantDefinitionOf } from '../tenant-definition.js';
import type { LoadedDatabase } from './engine-api.js';

/** As on a member that is given no limit. */
const TENANT_BYTES_MAX = 4 * 2 ** 30;

/** @throws {FlotillaError} InvalidArgument, InvalidConfig */
export async function loadDatabase(code: DatabaseCode): Promise<LoadedDatabase> {
  const definition = await tenantDefinitionOf(code);
  return {
    tenantBytesMax: TENANT_BYTES_MAX,
    async startRunner(scratch, runtime) {
      rmSync(scratch, { recursive: true, force: true });
      mkdirSync(scratch, { recursive: true });
      const runner = new SqliteRunner({
        ...definition,
        runtime,
        module: undefined,
        threadSource: undefined,
        scratch: `${scratch}/`,
        pagesMax: TENANT_BYTES_MAX / PAGE_BYTES,
      });
      await runner.start();
      return runner;
    },
  };
}
