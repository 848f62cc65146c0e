import type { NodeStorage } from '@flotilla/storage';
import { RESERVE_BYTES } from '@flotilla/tenants/internal';

/** Measuring the folders would cost a look at the file of each tenant. No move may use the tenants' reserve. */
export function withKnownSizes(storage: NodeStorage, bytesOf: (group: number) => number | undefined): NodeStorage {
  const { machineFolders: folders } = storage;
  if (folders === undefined) return storage;
  const usage: typeof folders.usage = async () => {
    const measured = await folders.usage?.(bytesOf);
    return measured && { ...measured, freeBytes: Math.max(0, measured.freeBytes - RESERVE_BYTES) };
  };
  return { ...storage, machineFolders: { ...folders, usage } };
}
