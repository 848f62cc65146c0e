import { type DiskFile, failed, type TenantDisk } from '@flotilla/storage/internal';
import { type DatabaseOptions, keepTenants } from '@flotilla/tenants/internal';
import type { StartedRunner, TemporaryFolder, TemporaryMember, TemporaryParts } from './engine-api.js';

export async function startMember(folder: TemporaryFolder, parts: TemporaryParts): Promise<TemporaryMember> {
  const databases = new Map<string, DatabaseOptions & { readonly runner: StartedRunner }>();
  for (const [name, database] of parts.databases) {
    const scratch = `${folder.path}/scratch-${databases.size}`;
    const runner = await database.startRunner(scratch, parts.runtime);
    databases.set(name, { runner, scratch, tenantBytesMax: database.tenantBytesMax });
  }
  let hasCrashed = false;
  const checkAlive = (): void => {
    if (hasCrashed) throw failed('write', folder.path, 'the process has crashed');
  };
  const disk = checkedDisk(folder.disk, checkAlive);
  keepTenants(parts.groups, parts.runtime, { ...parts, disk, databases });
  return {
    crash: () => void (hasCrashed = true),
    stop: () => databases.forEach(({ runner }) => runner.stop()),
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
