// The admin operations for tokens and revocations.
import { encode, toHex } from '@flotilla/bytes/internal';
import { ACCESS_STATE, accessOf, changeAccess, type ClusterNode } from '@flotilla/cluster/internal';
import { invalidArgument, notReady } from '@flotilla/errors/internal';
import type { AdminRequest, PublicTokenKey, TokensReport } from '@flotilla/protocol';
import { delay, type Runtime } from '@flotilla/runtime';
import type { TlsIdentity } from '@flotilla/transport';
import { isSpiffeId } from '@flotilla/routing/internal';

interface AccessServices {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
}

export function knownAccess(node: ClusterNode): NonNullable<ReturnType<typeof accessOf>> {
  const access = accessOf(node);
  if (access === undefined) throw notReady('this node does not belong to a cluster yet');
  return access;
}

export function tokensReport({ node }: AccessServices): TokensReport {
  const access = knownAccess(node);
  return {
    keys: Array.from(access.keys, ([id, { jwk, addedAtMs }]) => ({
      id,
      publicKey: JSON.parse(jwk) as PublicTokenKey,
      addedAtMs,
    })),
    revoked: Array.from(access.subjects, ([subject, revokedAtMs]) => ({ subject, revokedAtMs })),
  };
}

export function exportedAccess({ node }: AccessServices): string {
  return toHex(encode(ACCESS_STATE, knownAccess(node)));
}

export function addTokenKey(
  { node, runtime }: AccessServices,
  { publicKey, signal }: { readonly publicKey: PublicTokenKey; readonly signal: AbortSignal },
): Promise<void> {
  const atMs = Math.floor(runtime.wallClock());
  return changeAccess(node, { kind: 'add-key', id: publicKey.kid, jwk: JSON.stringify(publicKey), atMs }, { signal });
}

/** Most libraries round `iat` down to seconds. The answer waits for the next one, so that a later token works. */
export async function revokeSubject(
  { node, runtime }: AccessServices,
  { subject, signal }: { readonly subject: string; readonly signal: AbortSignal },
): Promise<void> {
  const atMs = Math.floor(runtime.wallClock());
  await changeAccess(node, { kind: 'revoke-subject', subject, atMs }, { signal });
  const leftMs = atMs - (atMs % 1_000) + 1_001 - runtime.wallClock();
  if (leftMs > 0) await delay(runtime, Math.min(leftMs, 1_001));
}

/** @param revoked Pins of keys, and SPIFFE ids */
export function revocationOf(revoked: readonly string[]): Parameters<typeof changeAccess>[1] {
  const ids = revoked.filter(isSpiffeId);
  const pins = revoked.filter((pin) => !isSpiffeId(pin));
  return ids.length === 0 ? { kind: 'revoke-certificates', pins } : { kind: 'revoke-ids', ids, pins };
}

/**
 * Refuses a request that would take the key or id of its own connection away.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function refuseLockOut(
  node: Pick<ClusterNode, 'topology'>,
  request: AdminRequest,
  tls: TlsIdentity | undefined,
): void {
  if (tls === undefined) return;
  if (request.op === 'certificatesRevoke' && tls.spiffeId !== undefined && request.pins.includes(tls.spiffeId))
    throw lockOut('id', tls.spiffeId);
  const own = toHex(tls.spkiSha256);
  const holders = (): number[] =>
    [...node.topology().nodes.values()]
      .filter(({ state, spkiPins }) => state !== 'decommissioned' && spkiPins.includes(own))
      .map(({ id }) => id);
  const isLockOut =
    request.op === 'membersPin'
      ? request.remove.includes(own) && holders().join() === String(request.node)
      : request.op === 'certificatesRevoke' && request.pins.includes(own);
  if (isLockOut) throw lockOut('key', own);
}

function lockOut(what: 'key' | 'id', own: string): Error {
  return invalidArgument(
    'pin',
    `${own} is the ${what} of this connection, so nothing was changed. Use another administrator's certificate`,
  );
}
