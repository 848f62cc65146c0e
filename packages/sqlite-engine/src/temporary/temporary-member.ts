import type { Runtime } from '@flotilla/runtime';
import { type DiskFile, failed, type TenantDisk } from '@flotilla/storage/internal';
import { TENANT_HISTORY, tenantGroups } from '@flotilla/tenants/internal';
import type { LoadedDatabase, OwnClient, TemporaryFolder, TemporaryMember } from './engine-api.js';

export async function startMember(
  database: LoadedDatabase,
  folder: TemporaryFolder,
  runtime: Runtime,
  client: OwnClient,
): Promise<TemporaryMember> {
  const scratch = `${folder.path}/scratch`;
  const runner = await database.startRunner(scratch, runtime);
  let hasCrashed = false;
  const checkAlive = (): void => {
    if (hasCrashed) throw failed('write', folder.path, 'the process has crashed');
  };
  const disk = checkedDisk(folder.disk, checkAlive);
  const { groups, accepted } = tenantGroups({ disk, runner, scratch, tenantBytesMax: database.tenantBytesMax, client });
  return {
    groups,
    accepted,
    history: TENANT_HISTORY,
    crash: () => void (hasCrashed = true),
    stop: () => runner.stop(),
  };
}

/** Calls `check` before each change. */
function checkedDisk(disk: TenantDisk, check: () => void): TenantDisk {
  const checked =
    <Args extends unknown[], Result>(change: (...args: Args) => Result) =>
    (...args: Args): Result => {
      check();
      return change(...args);
    };
  const checkedFile = (file: DiskFile): DiskFile => ({
    get size() {
      return file.size;
    },
    read: (position, target) => file.read(position, target),
    write: checked((position, bytes) => file.write(position, bytes)),
    resize: checked((size) => file.resize(size)),
    [Symbol.dispose]: () => file[Symbol.dispose](),
  });
  return {
    ...disk,
    create: checked((path) => checkedFile(disk.create(path))),
    remove: checked((path) => disk.remove(path)),
    rename: checked((from, to) => disk.rename(from, to)),
    removeFolder: checked((path) => disk.removeFolder(path)),
  };
}
