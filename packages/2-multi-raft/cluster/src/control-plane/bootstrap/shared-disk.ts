import type { Catalog } from '@flotilla/storage';

const SHARED = new WeakSet<Catalog>();

/**
 * Says that all seeds keep their data on the disk of this catalog, as the tabs of a browser do. Further copies would
 * not make the first write safer, so a founder with it does not wait for them.
 */
export function markSharedDisk(catalog: Catalog): void {
  SHARED.add(catalog);
}

export function isSharedDisk(catalog: Catalog): boolean {
  return SHARED.has(catalog);
}
