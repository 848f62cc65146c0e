import { check, invalidConfig, PATH } from '@flotilla/errors/internal';
import type { MachinesByName } from '@flotilla/machine/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { type RunnerFactory, sourceOfDatabase } from '@flotilla/tenants/internal';
import type { ServeOptions } from '../embedded/embedded-server.js';

/** The databases of a program, with their migrations read. */
export interface MemberDatabases {
  readonly byName: ReadonlyMap<string, { readonly runnerOf: RunnerFactory; readonly tenantBytesMax: number }>;
  /** Whether it has nothing but the database `default`. */
  readonly isOnlyDefault: boolean;
}

/** Resolves to undefined if there is none among the machines. Rejects with InvalidArgument or InvalidConfig. */
export async function loadDatabases(
  machines: MachinesByName,
  options: ServeOptions,
): Promise<MemberDatabases | undefined> {
  const sources = [...machines].flatMap(([name, machine]) => {
    const source = sourceOfDatabase(machine);
    return source === undefined ? [] : [{ name, source }];
  });
  if (sources.length === 0) return undefined;
  const isOnlyDefault = machines.size === 1 && machines.has(DEFAULT_MACHINE);
  if (options.storage !== undefined)
    throw invalidConfig('storage', 'does not apply to tenants, whose files need a folder');
  check('folder', options.folder, PATH);
  const loaded = sources.map(
    async ({ name, source }) =>
      [name, { runnerOf: await source.load(), tenantBytesMax: source.tenantBytesMax }] as const,
  );
  return { byName: new Map(await Promise.all(loaded)), isOnlyDefault };
}
