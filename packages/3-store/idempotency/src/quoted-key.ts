import type { KeyRecords } from './key-records.js';

/** A string of structured fields (RFC 9651, section 3.3.3), as the IETF's draft writes the header. */
const QUOTED = /^"((?:[^"\\]|\\["\\])+)"$/;

export type Records = Pick<KeyRecords, 'read' | 'create' | 'replace' | 'delete'>;

/** The key that an `Idempotency-Key` stands for, with or without quotes. */
export function unquoted(header: string): string {
  return QUOTED.exec(header)?.[1]?.replaceAll(/\\(.)/g, '$1') ?? header;
}
