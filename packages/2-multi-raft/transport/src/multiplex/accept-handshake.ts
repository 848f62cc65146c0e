import { ByteReader } from '@flotilla/bytes';
import type { Timer } from '@flotilla/runtime';
import { NONCE_BYTES, type ProofVerifier } from '../proof/peer-proof.js';
import type { Handshake } from '../transport.js';
import type { MultiplexedConnection } from './connection.js';
import { asError, protocolViolated, tooManyBytes } from './errors.js';
import { handshakeBytesOf, handshakeTimeout, HelloExchange, type RemoteHello } from './hello-exchange.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';
import * as Piece from './piece-kinds.js';
import { PROOF_BYTES_MAX } from './pieces.js';
import { Probation } from './probation.js';

/** Options for `AcceptedHello`. */
export interface Accepting {
  readonly timeoutMs: number;
  /** Challenges the dialler, whose identity is otherwise unknown. Undefined: no challenge. */
  readonly proofs?: ProofVerifier | undefined;
  accept(connection: MultiplexedConnection): void;
  /** Called when the dialler is known: just before `accept`, or for an anonymous one when it is admitted. */
  readonly verified?: (() => void) | undefined;
  failed(): void;
  /**
   * Called when the connection has ended. The connection keeps only this, so the rest of the handshake can be freed.
   */
  readonly ended: (connection: MultiplexedConnection) => void;
}

/**
 * The accepting side of the handshake: verifies the hello, answers with its own, and delivers the connection once the
 * dialler is ready. That of an anonymous dialler is delivered at once.
 */
export class AcceptedHello extends HelloExchange {
  readonly #accepting: Accepting;
  readonly #timer: Timer;
  /** The nonce sent to the dialler, and its hello, which is verified after the proof. */
  #challenge: { readonly nonce: Uint8Array; readonly hello: Uint8Array } | undefined;
  #remoteHello: RemoteHello | undefined;
  #connection: MultiplexedConnection | undefined;

  constructor(socket: MessageSocket, handshake: Handshake, options: ConnectionOptions, accepting: Accepting) {
    super('accepted', socket, handshake, options);
    this.#accepting = accepting;
    this.#timer = options.runtime.setTimer(accepting.timeoutMs, () => {
      const error = handshakeTimeout(this.remote.address, options.limits.handshakeTimeoutMs);
      if (this.#connection === undefined) this.abandon(error);
      else this.#connection.destroy(error);
    });
    this.start();
  }

  protected override read(kind: number, reader: ByteReader): void {
    const { proofs } = this.#accepting;
    if (kind === Piece.HELLO && this.#remoteHello === undefined && this.#challenge === undefined) {
      if (proofs === undefined) this.#verifyHello(reader);
      else this.#challengeFor(proofs, reader.raw(reader.remaining));
    } else if (
      kind === Piece.PROOF &&
      proofs !== undefined &&
      this.#challenge !== undefined &&
      this.#remoteHello === undefined
    ) {
      this.#prove(proofs, this.#challenge, reader.raw(reader.remaining));
    } else if (kind === Piece.READY && this.#remoteHello !== undefined) {
      reader.end();
      this.#accept(this.#remoteHello);
    } else {
      throw protocolViolated(this.remote.address, `unexpected piece of kind ${kind} during the handshake`);
    }
  }

  #challengeFor(proofs: ProofVerifier, hello: Uint8Array): void {
    const nonce = this.options.runtime.randomBytes(NONCE_BYTES);
    this.#challenge = { nonce, hello };
    if (this.handshake.isAnonymous?.(handshakeBytesOf(hello)) === true)
      this.#prove(proofs, this.#challenge, new Uint8Array(0));
    else this.sendPiece(Piece.CHALLENGE, nonce);
  }

  /** Verifies a proof. The identity in it counts like that of a TLS certificate. An empty one is that of nobody. */
  #prove(
    proofs: ProofVerifier,
    { nonce, hello }: { readonly nonce: Uint8Array; readonly hello: Uint8Array },
    proof: Uint8Array,
  ): void {
    if (proof.length > PROOF_BYTES_MAX) throw tooManyBytes('a proof', PROOF_BYTES_MAX, proof.length);
    try {
      this.remote =
        proof.length === 0
          ? { address: this.remote.address, tls: undefined, anonymous: true, loopback: false }
          : { ...this.remote, tls: proofs.verify(proof, nonce) };
    } catch (error) {
      return this.refuse(asError(error));
    }
    this.#verifyHello(new ByteReader(hello));
  }

  #verifyHello(reader: ByteReader): void {
    const remote = (this.#remoteHello = this.verifyHello(reader));
    if (remote === undefined) return;
    this.sendHello(remote.hello);
    // Its hello may hold a token, whose answer can then follow this hello at once.
    const isEarly = this.socket.channels === undefined && this.handshake.isAnonymous?.(remote.hello) === true;
    if (isEarly && !this.over) this.#accept(remote, true);
  }

  #accept(remote: RemoteHello, awaitsReady: boolean = false): void {
    const verified = (): void => {
      this.#timer.cancel();
      this.#accepting.verified?.();
    };
    const probation = this.remote.anonymous === true ? new Probation(verified, () => this.#timer.cancel()) : undefined;
    const connection = (this.#connection = this.open(remote, this.#accepting.ended, { probation, awaitsReady }));
    try {
      if (probation === undefined) verified();
      this.#accepting.accept(connection);
    } catch (error) {
      connection.report(asError(error));
      connection.destroy(asError(error));
    }
  }

  protected override failed(): void {
    this.#timer.cancel();
    this.#accepting.failed();
  }
}
