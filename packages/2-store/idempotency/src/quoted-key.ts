import type { KeyRecords } from './key-records.js';

/** A string of structured fields (RFC 9651, section 3.3.3), as the IETF's draft writes the header. */
const QUOTED = /^"((?:[^"\\]|\\["\\])+)"$/;

export type Records = Pick<KeyRecords, 'read' | 'create' | 'replace' | 'delete'>;

/** The key that an `Idempotency-Key` stands for, with or without quotes. */
export function unquoted(header: string): string {
  return QUOTED.exec(header)?.[1]?.replaceAll(/\\(.)/g, '$1') ?? header;
}

/**
 * The records of a key that was sent in quotes. Release 0.4 takes the quotes for part of the key, so a record that it
 * made is under that name.
 *
 * @param isMixed Such a server may get the repeat, so the record is written under both names
 */
export function quotedKeyRecords(bare: Records, quoted: Records, isMixed: boolean): Records {
  const written = isMixed ? [quoted, bare] : [bare];
  return {
    read: async () => (await Promise.all([bare.read(), quoted.read()])).find((record) => record !== undefined),
    create: async (record) => (isMixed ? await quoted.create(record) : undefined) ?? bare.create(record),
    replace: async (record) => {
      await Promise.all(written.map((each) => each.replace(record)));
    },
    delete: async () => {
      await Promise.all(written.map((each) => each.delete()));
    },
  };
}
