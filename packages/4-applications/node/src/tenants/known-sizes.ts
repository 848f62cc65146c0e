import type { NodeStorage } from '@flotilla/storage';
import { RESERVE_BYTES } from '@flotilla/tenants/internal';
import type { MemberFiles } from './member-files.js';

/** Measuring the folders would cost a look at the file of each tenant. No move may use the tenants' reserve. */
export function withKnownSizes(storage: NodeStorage, files: Pick<MemberFiles, 'kept'>): NodeStorage {
  const { machineFolders: folders } = storage;
  if (folders === undefined) return storage;
  const usage: typeof folders.usage = async (known) => {
    if (files.kept === undefined) return await folders.usage?.(known);
    const measured = await folders.usage?.(files.kept.diskBytesOf);
    const reservedBytes = Math.min(RESERVE_BYTES, measured?.freeBytes ?? 0);
    return measured && { ...measured, freeBytes: measured.freeBytes - reservedBytes, reservedBytes };
  };
  return { ...storage, machineFolders: { ...folders, usage } };
}
