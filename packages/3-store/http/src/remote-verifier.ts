import type { ClientParts } from '@flotilla/client/internal';
import { isFlotillaError, notReady, tokenExpired, unauthorized } from '@flotilla/errors/internal';
import {
  decodeJsonReply,
  encodeTokenRequest,
  TOKEN_BYTES_MAX,
  type TokenVerifier,
  type VerifiedToken,
} from '@flotilla/protocol/internal';
import { BoundedCache } from '@flotilla/runtime/internal';

const TOKENS_MAX = 4_096;
/** A token is verified again after this time, in ms. That is how the handler learns of revocations. */
const VERIFIED_MS = 2_000;

/** Has the servers verify tokens, for a handler that runs outside them. */
export function remoteVerifier({ links, view, runtime, settings }: ClientParts): TokenVerifier {
  const verified = new BoundedCache<string, { readonly token: VerifiedToken; readonly at: number }>(TOKENS_MAX);
  // Requests that arrive together share one verification.
  const running = new Map<string, Promise<VerifiedToken>>();

  /** Asks one server after the other, until one gives a verdict. */
  async function askServers(text: string): Promise<VerifiedToken> {
    const [open, at, ms] = [links.open(), runtime.now(), settings.attemptTimeoutMs];
    const request = encodeTokenRequest(text, 'verify');
    let cause: unknown;
    for (const link of open.length > 0 ? open : view.addresses().map((address) => links.at(address))) {
      try {
        const token = decodeJsonReply(await view.request(link, request, undefined, ms)) as VerifiedToken;
        verified.set(text, { token, at });
        return token;
      } catch (error) {
        if (isFlotillaError(error, 'Unauthorized') || isFlotillaError(error, 'PermissionDenied')) throw error;
        cause = error;
      }
    }
    throw notReady('no server can verify the token now', { cause });
  }

  function claimsOf(text: string): VerifiedToken | Promise<VerifiedToken> {
    const known = verified.get(text);
    if (known !== undefined && runtime.now() - known.at < VERIFIED_MS) return known.token;
    const asking = running.get(text) ?? askServers(text).finally(() => running.delete(text));
    running.set(text, asking);
    return asking;
  }

  return {
    async verify(text) {
      if (text.length > TOKEN_BYTES_MAX) throw unauthorized(`a token has at most ${TOKEN_BYTES_MAX} bytes`);
      const token = await claimsOf(text);
      if (token.expiresAtMs <= runtime.wallClock()) throw tokenExpired();
      return token;
    },
  };
}
