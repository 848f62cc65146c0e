import type { Records } from '../quoted-key.js';

/**
 * The records of a key that was sent in quotes. Release 0.4 took the quotes for part of the key, so a record that it
 * made is under that name.
 */
export function quotedKeyRecords(bare: Records, quoted: Records): Records {
  return {
    read: async () => (await Promise.all([bare.read(), quoted.read()])).find((record) => record !== undefined),
    create: (record) => bare.create(record),
    replace: (record) => bare.replace(record),
    delete: () => bare.delete(),
  };
}
