// What a refused client lacks, and the grant that would give it.
import { concat, equals, utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { DETAIL_CHARACTERS_MAX } from '@flotilla/errors/internal';
import type { Grant, KeyRange, MachineGrant } from '@flotilla/protocol';
import { prefixRange, type Rights } from '@flotilla/protocol/internal';
import { contains } from './granted-keys.js';

/** So many characters fit into the 1,024 bytes that a grant may name. A longer key gets the grant of its start. */
const CHARACTERS_MAX = 256;

export interface MissingRight {
  /** Completes "the token may not …". */
  readonly action: string;
  /** As `signToken` takes it. Undefined if no grant allows the action. */
  readonly grant?: Grant | MachineGrant | undefined;
  /** Set if the request does not show which narrower grant would do. Says how to narrow this one. */
  readonly narrowing?: string;
}

export function refusalOf({ role }: Rights, { action, grant, narrowing }: MissingRight): FlotillaError {
  const who = role === 'token' ? 'the token' : `a certificate with the role ${role}`;
  const refused = `${who} may not ${action}; nothing was done`;
  if (grant === undefined) return new FlotillaError('PermissionDenied', { message: refused, details: { action } });
  const text = JSON.stringify(grant);
  return new FlotillaError('PermissionDenied', {
    message: `${refused}. This grant allows it: ${text}${narrowing === undefined ? '' : `. ${narrowing}`}`,
    // A longer detail would be cut on the wire, and would no longer be JSON.
    details: text.length > DETAIL_CHARACTERS_MAX ? { action } : { action, grant: text },
  });
}

/** The narrowest `key` or `prefix` of a grant that covers a range. */
export function keysCovering(range: KeyRange): Pick<Grant, 'key' | 'prefix'> {
  const { key, end } = range;
  const text = leadingText(key);
  const isOneKey = end === undefined || equals(end, concat([key, Uint8Array.of(0)]));
  if (isOneKey && text !== '' && utf8Encode(text).length === key.length) return { key: text };
  let prefix = '';
  for (const character of text) {
    if (!contains(prefixRange(utf8Encode(prefix + character)), range)) break;
    prefix += character;
  }
  return { prefix };
}

/** A grant names keys by text, so it ends before the first byte that is not UTF-8. */
function leadingText(key: Uint8Array): string {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(key);
  return Array.from(text.split('\ufffd', 1)[0] as string)
    .slice(0, CHARACTERS_MAX)
    .join('');
}
