// The admin operations for tokens.
import type { ClusterNode } from '@flotilla/cluster';
import { accessOf, changeAccess } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { PublicTokenKey, TokensReport } from '../protocol/token-keys.js';

interface Services {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
}

export function tokensReport(node: ClusterNode): TokensReport {
  const access = accessOf(node);
  if (access === undefined) throw notReady('this node does not belong to a cluster yet');
  return {
    keys: Array.from(access.keys, ([id, { jwk, addedAtMs }]) => ({
      id,
      publicKey: JSON.parse(jwk) as PublicTokenKey,
      addedAtMs,
    })),
    revoked: Array.from(access.subjects, ([subject, revokedAtMs]) => ({ subject, revokedAtMs })),
  };
}

export function addTokenKey(
  { node, runtime }: Services,
  { publicKey, signal }: { readonly publicKey: PublicTokenKey; readonly signal: AbortSignal },
): Promise<void> {
  const atMs = Math.floor(runtime.wallClock());
  return changeAccess(node, { kind: 'add-key', id: publicKey.kid, jwk: JSON.stringify(publicKey), atMs }, { signal });
}

/** Most libraries round `iat` down to seconds. The answer waits for the next one, so that a token made after it works. */
export async function revokeSubject(
  { node, runtime }: Services,
  { subject, signal }: { readonly subject: string; readonly signal: AbortSignal },
): Promise<void> {
  const atMs = Math.floor(runtime.wallClock());
  await changeAccess(node, { kind: 'revoke-subject', subject, atMs }, { signal });
  const leftMs = atMs - (atMs % 1_000) + 1_001 - runtime.wallClock();
  if (leftMs > 0) await delay(runtime, Math.min(leftMs, 1_001));
}
