// For the other packages of Flotilla only. These names may change in any release.
export type { BackupPlace, BackupTools, Cipher } from './store/backup-place.js';
export type { ByteRange, Listing, ObjectStore, StoredObject } from './store/object-store.js';
