import { toHex } from '@flotilla/bytes';
import { decodeSplitCommand } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { type Split, VSHARD_COUNT } from '@flotilla/routing';
import { decodeSessionEnvelope, type SessionEnvelope } from '@flotilla/wire';

/** Decodes a session envelope. Returns undefined for invalid bytes, which all replicas refuse. */
export function envelopeOf(data: Uint8Array): SessionEnvelope | undefined {
  try {
    return decodeSessionEnvelope(data);
  } catch (error) {
    if (isFlotillaError(error)) return undefined;
    throw error;
  }
}

/** The split that a command applies, or repeats; undefined for any other command. */
export function splitOf(data: Uint8Array): Split | undefined {
  try {
    const command = decodeSplitCommand(data);
    return command?.kind === 'fork' ? command.split : undefined;
  } catch (error) {
    if (isFlotillaError(error)) return undefined;
    throw error;
  }
}

/** Names a command of a session: the same for all its retries, even in another group after a split. */
export function sessionCommandKey(
  group: number,
  command: Extract<SessionEnvelope, { readonly kind: 'command' }>,
): string {
  return `${command.vshard < VSHARD_COUNT ? 'any' : group}/${toHex(command.clientId)}/${command.vshard}/${command.sequence}`;
}
