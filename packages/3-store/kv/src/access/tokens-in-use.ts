import { type FlotillaError, toFlotillaError, tokenExpired } from '@flotilla/errors/internal';
import type { TokenVerifier, VerifiedToken } from '@flotilla/protocol/internal';
import type { Runtime, Timer } from '@flotilla/runtime';

/** Interval between two looks at the revocations, in ms. */
const CHECK_MS = 250;

interface TokenUse {
  readonly text: string;
  readonly token: VerifiedToken;
  readonly ended: (reason: FlotillaError) => void;
  isVerifying: boolean;
}

/** Notices when the tokens of connections and of HTTP streams expire or are revoked. One timer serves all of them. */
export class TokensInUse {
  readonly #runtime: Runtime;
  readonly #verifier: () => TokenVerifier;
  readonly #uses = new Set<TokenUse>();
  #timer: Timer | undefined;

  constructor(runtime: Runtime, verifier: () => TokenVerifier) {
    this.#runtime = runtime;
    this.#verifier = verifier;
  }

  /** Calls `ended` when the token expires or is revoked, unless the result is called first. */
  add(text: string, token: VerifiedToken, ended: TokenUse['ended']): () => void {
    const use = { text, token, ended, isVerifying: false };
    this.#uses.add(use);
    if (this.#timer === undefined) this.#schedule();
    this.#expireOnTime(use, this.#runtime.wallClock());
    return () => this.#delete(use);
  }

  #schedule(): void {
    this.#timer = this.#runtime.setTimer(CHECK_MS, () => {
      this.#schedule();
      this.#checkAll();
    });
  }

  #checkAll(): void {
    const verifier = this.#verifier();
    const nowMs = this.#runtime.wallClock();
    for (const use of this.#uses) {
      const revocation = verifier.revocation?.(use.token);
      if (revocation === undefined) this.#expireOnTime(use, nowMs);
      else this.#end(use, revocation);
      if (verifier.revocation === undefined) this.#verifyAgain(use, verifier);
    }
  }

  /** A token gets a timer of its own only if it expires before the next check. */
  #expireOnTime(use: TokenUse, nowMs: number): void {
    const leftMs = use.token.expiresAtMs - nowMs;
    if (leftMs <= CHECK_MS) this.#runtime.setTimer(Math.max(0, leftMs), () => this.#end(use, tokenExpired()));
  }

  #verifyAgain(use: TokenUse, verifier: TokenVerifier): void {
    if (use.isVerifying) return;
    use.isVerifying = true;
    verifier.verify(use.text).then(
      () => (use.isVerifying = false),
      (error: unknown) => this.#end(use, toFlotillaError(error)),
    );
  }

  #end(use: TokenUse, reason: FlotillaError): void {
    if (!this.#uses.has(use)) return;
    this.#delete(use);
    use.ended(reason);
  }

  #delete(use: TokenUse): void {
    this.#uses.delete(use);
    if (this.#uses.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
