// Keys and subjects of tokens, as admin operations name them.
import { utf8Encode } from '@flotilla/bytes/internal';
import { check, invalidArgument, isObject, type Rule } from '@flotilla/errors/internal';

/** A JSON Web Key that verifies tokens. It fixes their algorithm and their audience. */
export interface PublicTokenKey {
  readonly kid: string;
  /** `Ed25519` is the newer name of `EdDSA` (RFC 9864). Flotilla takes both, and returns `EdDSA`. */
  readonly alg: 'ES256' | 'EdDSA' | 'Ed25519';
  readonly aud: string;
  readonly kty: string;
  readonly crv: string;
  readonly x: string;
  readonly y?: string;
}

/** The keys that the cluster accepts tokens from, and the subjects that it has revoked. Times are in ms since 1970. */
export interface TokensReport {
  readonly keys: readonly { readonly id: string; readonly publicKey: PublicTokenKey; readonly addedAtMs: number }[];
  /** The tokens of a subject that were issued up to `revokedAtMs` are refused. */
  readonly revoked: readonly { readonly subject: string; readonly revokedAtMs: number }[];
}

/** Text without lone surrogates, which would all become the same bytes. */
export function textOfBytes(least: number, most: number): Rule {
  return {
    must: `be a string of ${least} to ${most} bytes`,
    holds: (value) =>
      typeof value === 'string' && !/\p{Cs}/u.test(value) && value.length >= least && utf8Encode(value).length <= most,
  };
}

export const SUBJECT: Rule = textOfBytes(1, 256);

/** The id or the audience of a key. */
export const TOKEN_KEY_NAME: Rule = {
  must: 'be 1 to 128 ASCII characters without spaces',
  holds: (value) => typeof value === 'string' && /^[!-~]{1,128}$/.test(value),
};

/** The fields of a key or its JSON text. The error shows nothing of it, since it may be secret. */
export function parseKey(key: unknown, name: string): Readonly<Record<string, unknown>> {
  try {
    const parsed: unknown = typeof key === 'string' ? JSON.parse(key) : key;
    if (isObject(parsed) && 'kty' in parsed) return parsed;
  } catch {
    // Refused below.
  }
  throw invalidArgument(name, 'the key must be one JSON Web Key, as an object or as JSON text');
}

/** Checks a key, and drops unknown fields. @throws {FlotillaError} InvalidArgument, also for a private key */
export function readPublicTokenKey(key: unknown, name: string): PublicTokenKey {
  const { kid, alg: named, aud, kty, crv, x, y, d } = parseKey(key, name);
  // Both names mean one algorithm, and stored keys have the older one.
  const alg = named === 'Ed25519' ? 'EdDSA' : named;
  if (d !== undefined) throw invalidArgument(name, 'this is a private key. The cluster takes only the public one');
  const isEs256 = alg === 'ES256' && kty === 'EC' && crv === 'P-256' && isCoordinate(y);
  if (!isCoordinate(x) || !(isEs256 || (alg === 'EdDSA' && kty === 'OKP' && crv === 'Ed25519')))
    throw invalidArgument(
      name,
      'the key must be a P-256 key with "alg": "ES256", or an Ed25519 key with "alg": "Ed25519" or "EdDSA"',
    );
  check(`${name}.kid`, kid, TOKEN_KEY_NAME);
  check(`${name}.aud`, aud, TOKEN_KEY_NAME);
  return { kid, alg, aud, kty, crv, x, ...(isEs256 && { y }) } as PublicTokenKey;
}

function isCoordinate(value: unknown): boolean {
  return typeof value === 'string' && /^[\w-]{43}$/.test(value);
}
