import { utf8Encode } from '@flotilla/bytes/internal';
import { check, invalidArgument, type Rule } from '@flotilla/errors/internal';
import type { Grant, MachineGrant, SubjectLimits } from '@flotilla/protocol';
import { SUBJECT, TOKEN_BYTES_MAX } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { CompactSign } from 'jose/jws/compact/sign';
import { importJWK } from 'jose/key/import';
import { fieldsOf, readLimits, TTL_MS_MAX } from './claims.js';
import { grantsToSign } from './grants-to-sign.js';
import { checkWebCrypto } from './web-crypto.js';
import { type PrivateTokenKey, readPrivateTokenKey } from './token-key.js';

/** Options for `signToken`. */
export interface TokenOptions {
  /** Who gets the token, such as a user's id. Leases, limits and revocations belong to the subject. */
  readonly subject: string;
  readonly grants: readonly (Grant | MachineGrant)[];
  /** How long the token is valid, from one second to ten years (default: 10 minutes). */
  readonly ttlMs?: number | undefined;
  /** Replaces default limits of the subject. `null` or `Infinity` lifts one. */
  readonly limits?: { readonly [Name in keyof SubjectLimits]?: number | null } | undefined;
  /** The clock, for tests (default: the system's). */
  readonly runtime?: Pick<Runtime, 'wallClock'> | undefined;
}

const TTL: Rule = {
  must: 'be in milliseconds, from 1000 (a second) to ten years',
  holds: (value) => typeof value === 'number' && value >= 1_000 && value <= TTL_MS_MAX,
};

/**
 * Signs a token, for ten minutes by default. It needs no connection to the cluster. Rejects with InvalidArgument.
 *
 * @param privateKey From `createTokenKey`, or its JSON text as in the file of `flotilla token key create`
 * @example
 * const tokenFor = (privateKey: string, subject: string) =>
 *   signToken(privateKey, { subject, grants: [{ prefix: `users/${subject}/`, allow: ['read', 'write'] }] });
 */
export async function signToken(privateKey: PrivateTokenKey | string, options: TokenOptions): Promise<string> {
  const key = readPrivateTokenKey(privateKey);
  fieldsOf('options', options, ['subject', 'grants', 'ttlMs', 'limits', 'runtime']);
  const { subject, ttlMs = 600_000, runtime = basicRuntime } = options;
  check('subject', subject, SUBJECT);
  check('ttlMs', ttlMs, TTL);
  const nowMs = Math.floor(runtime.wallClock());
  const claims = {
    sub: subject,
    aud: key.aud,
    iat: nowMs / 1_000,
    exp: Math.floor(nowMs + ttlMs) / 1_000,
    grants: grantsToSign(options.grants),
    limits: options.limits === undefined ? undefined : readLimits(options.limits),
  };
  checkWebCrypto();
  const signingKey = await importJWK({ ...key }, key.alg).catch(() => {
    throw invalidArgument('privateKey', `this is not a valid ${key.alg} key`);
  });
  const token = await new CompactSign(Uint8Array.from(utf8Encode(JSON.stringify(claims))))
    .setProtectedHeader({ alg: key.alg, kid: key.kid, typ: 'JWT' })
    .sign(signingKey);
  if (token.length <= TOKEN_BYTES_MAX) return token;
  const reason = `the token would have ${token.length} bytes, and the limit is ${TOKEN_BYTES_MAX}. Use fewer or shorter prefixes`;
  throw invalidArgument('grants', reason);
}
