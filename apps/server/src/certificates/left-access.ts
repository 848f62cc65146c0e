import type { FlotillaClient } from '@flotilla/client';
import { toFlotillaError } from '@flotilla/errors/internal';
import type { MemberReport } from '@flotilla/protocol';

/** Short, since the command may have used the very certificate that is now revoked. */
const WAIT = { timeoutMs: 2_000 };

/** Says whether the certificate of a node that has left is revoked, and how to revoke it. Never rejects. */
export async function leftAccessLines({ admin }: FlotillaClient, left: MemberReport): Promise<string[]> {
  const { id, spkiPins, spiffeIds } = left;
  const revoke = `flotilla cert revoke --node ${id}`;
  if (spiffeIds !== undefined) return [`the id of node ${id} can still join. Unless others share it, run: ${revoke}`];
  if (spkiPins.length === 0) return [];
  try {
    const [{ revoked }, all] = await Promise.all([admin.certificates.list(WAIT), admin.members.list(WAIT)]);
    const kept = spkiPins.filter((pin) => !revoked.includes(pin));
    if (kept.length === 0) return [`the certificate of node ${id} is revoked`];
    const others = all.filter((other) => other.id !== id && other.state !== 'decommissioned');
    const sharer = others.find((other) => other.spkiPins.some((pin) => kept.includes(pin)));
    const unknown = others.find((other) => other.spkiPins.length === 0 && other.spiffeIds === undefined);
    const stays = `the key of node ${id} is NOT revoked`;
    if (sharer !== undefined) return [`${stays}, since node ${sharer.id} has it too`];
    if (unknown === undefined) return [`${stays}. Unless a server will join with it, run: ${revoke}`];
    return [`${stays}, since node ${unknown.id} has no key on record and may share it. If it does not, run: ${revoke}`];
  } catch (error) {
    const { message } = toFlotillaError(error);
    return [`whether the key of node ${id} is revoked is not known (${message}): see flotilla cert revoked`];
  }
}
