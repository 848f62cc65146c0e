import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';

/** Releases 0.8 to 0.11 marked a folder so if its only database was `default`. It later becomes one of `databases`. */
export const TENANTS_FOLDER = {
  marks: ['machine-over-bytes', 'tenants'],
  owner:
    'a member with tenants. Start it with replicateSqlite and numGroups, or with its database in the option machine',
  /** Whether a member with these databases can open it. */
  opensWith: (databases: { has(name: string): boolean }): boolean => databases.has(DEFAULT_MACHINE),
} as const;
