import { notReady } from '@flotilla/errors/internal';
import type { TenantRecord } from '../format/tenant-record.js';
import { FileReading } from './file-reading.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import { ReceivedFile } from '../files/received-file.js';
import type { TenantPaths } from '../files/tenant-paths.js';

/** A checked copy of a tenant's file as of one moment, which no entry changes. Disposing of it removes it. */
export interface PrivateCopy extends Disposable {
  readonly paths: TenantPaths;
  readonly record: TenantRecord;
}

/**
 * Copies the file of a replica that has caught up as it is now, while commands go on.
 *
 * @param name No other copy may have it
 * @param pause Called between the steps
 * @throws {FlotillaError} NotReady if the tenant is missing or being replaced; StorageCorrupt, StorageFull,
 * StorageFailed
 */
export async function privateCopyOf(
  replica: TenantReplica,
  key: string,
  name: string,
  pause: () => Promise<void>,
): Promise<PrivateCopy> {
  const [{ disk }, folder] = [replica.files, `${replica.folder}/copying`];
  const paths = { folder, file: `${folder}/${name}.sqlite`, checksums: `${folder}/${name}.sums` };
  const remove = (): void => [paths.file, paths.checksums].forEach((path) => disk.remove(path));
  try {
    using reading = new FileReading(replica, key, `${folder}/${name}.aside`);
    using file = new ReceivedFile(disk, paths);
    for (; ; await pause()) {
      const step = reading.step();
      if (step.kind !== 'pieces' || step.pieces.length === 0)
        throw notReady('the file of the tenant is being replaced');
      for (const piece of step.pieces) file.add(piece);
      if (step.record === undefined) continue;
      file.end(step.record.pages);
      return { paths, record: step.record, [Symbol.dispose]: remove };
    }
  } catch (error) {
    remove();
    throw error;
  }
}
