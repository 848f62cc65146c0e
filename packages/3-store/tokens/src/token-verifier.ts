import { toHex, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError, type Rule } from '@flotilla/errors';
import { awaitsRenewal, check, notReady, reasonOf, tokenExpired, unauthorized } from '@flotilla/errors/internal';
import {
  DEFAULT_SUBJECT_LIMITS,
  type PublicTokenKey,
  SUBJECT,
  TOKEN_BYTES_MAX,
  type TokenVerifier,
  type VerifiedToken,
} from '@flotilla/protocol/internal';
import { BoundedCache, type Runtime } from '@flotilla/runtime/internal';
import type { CryptoKey } from 'jose';
import { decodeProtectedHeader } from 'jose/decode/protected_header';
import { compactVerify } from 'jose/jws/compact/verify';
import { importJWK } from 'jose/key/import';
import { readGrants, readLimits, TTL_MS_MAX } from './claims.js';
import { checkWebCrypto } from './web-crypto.js';

declare const crypto: { readonly subtle: { digest(algorithm: string, data: Uint8Array): Promise<ArrayBuffer> } };

/** The part of the cluster's access state that decides on tokens. */
export interface TokenState {
  readonly keys: ReadonlyMap<string, StoredKey>;
  /** Tokens of a subject that were issued up to this time are revoked. */
  readonly subjects: ReadonlyMap<string, number>;
  /** The same for subjects that have made room in that list. It may mistake another subject for one of them. */
  readonly dropped?: { readonly upToMs: number; mayHave(subject: string): boolean };
  /** The same for all subjects. */
  readonly revokedUpToMs: number;
}

interface StoredKey {
  /** A `PublicTokenKey` as JSON. */
  readonly jwk: string;
}

/** How far the signer's clock may be ahead, in ms. */
const CLOCK_ALLOWANCE_MS = 5_000;
/** The characters of all cached tokens together: about 10,000 ordinary ones. */
const CACHE_CHARACTERS_MAX = 4_000_000;
const OWNER_BYTES = 16;

const TIME: Rule = {
  must: 'be a time in seconds since 1970',
  holds: (value) => typeof value === 'number' && value > 0 && value < 1e11,
};

/** @param state Returns undefined while the server belongs to no cluster */
export function tokenVerifier(
  state: () => TokenState | undefined,
  clock: Pick<Runtime, 'wallClock'>,
): Required<TokenVerifier> {
  // A verification costs more than a request, and HTTP presents its token with each one.
  const cache = new BoundedCache<string, Verified>(CACHE_CHARACTERS_MAX, (text) => text.length);

  function revocation({ keyId, subject, issuedAtMs }: VerifiedToken): FlotillaError | undefined {
    const known = state();
    if (known?.keys.has(keyId) !== true) return unauthorized('the key that signed the token was removed');
    if (issuedAtMs <= (known.subjects.get(subject) ?? 0)) return unauthorized('the token was revoked');
    const { revokedUpToMs, dropped } = known;
    if (issuedAtMs <= revokedUpToMs)
      return issuedTooEarly(revokedUpToMs, 'by a restore, a recovery or a rotation of keys');
    const isDropped = dropped !== undefined && issuedAtMs <= dropped.upToMs && dropped.mayHave(subject);
    return isDropped ? issuedTooEarly(dropped.upToMs, 'as its subject matches an old revocation') : undefined;
  }

  async function verify(text: string): Promise<VerifiedToken> {
    const keys = state()?.keys;
    if (keys === undefined) throw notReady('this node does not belong to a cluster yet');
    if (text.length > TOKEN_BYTES_MAX) throw unauthorized(`the token has more than ${TOKEN_BYTES_MAX} bytes`);
    let verified = cache.get(text);
    if (verified === undefined || keys.get(verified.token.keyId)?.jwk !== verified.jwk) {
      verified = await verifySigned(text, keys);
      cache.set(text, verified);
    }
    const { token, validFromMs } = verified;
    const nowMs = clock.wallClock();
    if (nowMs >= token.expiresAtMs) throw tokenExpired();
    if (nowMs + CLOCK_ALLOWANCE_MS < validFromMs) {
      const seconds = Math.ceil((validFromMs - nowMs) / 1_000);
      throw awaitsRenewal(
        'token',
        `the token is not valid for another ${seconds} s. Check the clocks of its signer and this server`,
      );
    }
    const revoked = revocation(token);
    if (revoked !== undefined) throw revoked;
    return token;
  }

  return { verify, revocation };
}

/** Its subject may be innocent, so a client with a token function fetches a new token and goes on. */
function issuedTooEarly(upToMs: number, cause: string): FlotillaError {
  const time = new Date(upToMs).toISOString();
  return awaitsRenewal('token', `the token was revoked ${cause}. Get a new one, issued after ${time}`);
}

/** What stays true of a token for as long as its key is the same. */
interface Verified extends StoredKey {
  readonly token: VerifiedToken;
  readonly validFromMs: number;
}

/** Checks signature and claims. The header only selects one of the cluster's keys, and that fixes the algorithm. */
async function verifySigned(text: string, keys: TokenState['keys']): Promise<Verified> {
  if (keys.size === 0) throw unauthorized('the cluster has no key for tokens. Add one: flotilla token key create');
  checkWebCrypto();
  const header = await orRefuse('the token is not a JSON Web Token', () => decodeProtectedHeader(text));
  if (header.crit !== undefined) throw unauthorized('the header of a token must not have "crit"');
  if (typeof header.kid !== 'string') throw unauthorized('the header of the token lacks "kid", the id of its key');
  const stored = keys.get(header.kid);
  if (stored === undefined)
    throw unauthorized('the cluster does not have the key of the token: flotilla token key list');
  const { jwk } = stored;
  const key = JSON.parse(jwk) as PublicTokenKey;
  const algorithms = key.alg === 'ES256' ? ['ES256'] : ['EdDSA', 'Ed25519'];
  if (!algorithms.includes(header.alg as string))
    throw unauthorized(`the token must be signed with ${key.alg}, the algorithm of its key`);
  const { payload } = await orRefuse('the signature of the token is invalid', async () =>
    compactVerify(text, await importOnce(stored, key), { algorithms }),
  );
  const claims = await orRefuse('the claims of the token are invalid', () => readClaims(payload, key));
  const { validFromMs, ...token } = claims;
  const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', utf8Encode(token.subject)));
  return { jwk, validFromMs, token: { ...token, keyId: key.kid, owner: toHex(hash.subarray(0, OWNER_BYTES)) } };
}

const IMPORTED_KEYS = new WeakMap<StoredKey, Promise<CryptoKey | Uint8Array>>();

/** An import blocks the event loop for longer than a verification does. */
function importOnce(stored: StoredKey, key: PublicTokenKey): Promise<CryptoKey | Uint8Array> {
  const imported = IMPORTED_KEYS.get(stored) ?? importJWK({ ...key }, key.alg);
  IMPORTED_KEYS.set(stored, imported);
  return imported;
}

function readClaims(
  payload: Uint8Array,
  key: PublicTokenKey,
): Omit<VerifiedToken, 'keyId' | 'owner'> & Pick<Verified, 'validFromMs'> {
  const { sub, aud, iat, exp, nbf = iat, grants, limits } = JSON.parse(utf8Decode(payload)) as Record<string, unknown>;
  if (![aud].flat().includes(key.aud)) throw unauthorized('"aud" is not the audience of its key');
  check('sub', sub, SUBJECT);
  const [issuedAtMs, expiresAtMs] = [msOf('iat', iat), msOf('exp', exp)];
  if (expiresAtMs - issuedAtMs > TTL_MS_MAX) throw unauthorized('"exp" is more than ten years after "iat"');
  return {
    subject: sub as string,
    issuedAtMs,
    expiresAtMs,
    validFromMs: Math.max(issuedAtMs, nbf === 0 ? 0 : msOf('nbf', nbf)),
    grants: readGrants(grants),
    limits: { ...DEFAULT_SUBJECT_LIMITS, ...readLimits(limits) },
  };
}

function msOf(claim: string, seconds: unknown): number {
  check(claim, seconds, TIME);
  return Math.round((seconds as number) * 1_000);
}

/** Drops the errors of libraries, since they may quote the token. */
async function orRefuse<T>(reason: string, step: () => T | Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    throw unauthorized(isFlotillaError(error) ? `${reason}: ${reasonOf(error)}` : reason);
  }
}
