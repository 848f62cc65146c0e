import type { ByteReader } from '@flotilla/bytes';
import { NONCE_BYTES, type PeerProof } from '../proof/peer-proof.js';
import type { Handshake } from '../transport.js';
import type { MultiplexedConnection } from './connection.js';
import { abortError, asError, protocolViolated, tooManyBytes, unauthorizedPeer } from './errors.js';
import { HelloExchange } from './hello-exchange.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';
import * as Piece from './piece-kinds.js';
import { PROOF_BYTES_MAX } from './pieces.js';

const NO_PROOF: PeerProof = { prove: () => Promise.resolve(new Uint8Array(0)) };

interface Dialling {
  readonly signal: AbortSignal;
  /** Answers a challenge. */
  readonly proof: PeerProof | undefined;
  /** Called once, when the handshake has failed or the connection has ended. */
  ended(): void;
}

/** The dialling side of the handshake: sends its hello, verifies the answer, and reports that it is ready. */
export class DialledHello extends HelloExchange {
  readonly #dialling: Dialling;
  readonly #result = Promise.withResolvers<MultiplexedConnection>();
  /**
   * Rejects with the result of `Handshake.refused`, any error of `verify`, Aborted, Unreachable, MalformedFrame or
   * IncompatibleVersion.
   */
  readonly connection: Promise<MultiplexedConnection> = this.#result.promise;
  /** What the dialler waits for: a hello or a challenge; then, after a challenge, only the hello. */
  #stage: 'greeted' | 'proving' | 'proven' = 'greeted';

  constructor(socket: MessageSocket, handshake: Handshake, options: ConnectionOptions, dialling: Dialling) {
    super('dialled', socket, handshake, options);
    this.#dialling = dialling;
    this.start();
    if (socket.greetedInMs === undefined) this.sendHello();
    else this.helloWasSent(socket.greetedInMs);
    const { signal } = dialling;
    const onAbort = (): void => this.abandon(abortError(`dialling ${socket.remote.address}`, signal));
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
  }

  protected override read(kind: number, reader: ByteReader): void {
    if (kind === Piece.CHALLENGE && this.#stage === 'greeted') return this.#challenged(reader);
    if (kind !== Piece.HELLO || this.#stage === 'proving')
      throw protocolViolated(this.remote.address, `expected a hello, got a piece of kind ${kind}`);
    const remote = this.verifyHello(reader);
    if (remote === undefined) return;
    this.socket.send(Uint8Array.of(Piece.READY));
    this.#result.resolve(this.open(remote, () => this.#dialling.ended()));
  }

  #challenged(reader: ByteReader): void {
    this.#stage = 'proving';
    const nonce = reader.raw(NONCE_BYTES);
    reader.end();
    const proof = this.handshake.anonymous === true ? NO_PROOF : this.#dialling.proof;
    const reason = this.remote.address.startsWith('ws:')
      ? 'it asks for a token; a proof of a certificate would do, but needs wss:'
      : 'it asks for a token or a proof of identity, but no token and no certificate is configured';
    if (proof === undefined) this.abandon(unauthorizedPeer(this.remote.address, reason));
    else void this.#prove(proof, nonce);
  }

  async #prove(proof: PeerProof, nonce: Uint8Array): Promise<void> {
    try {
      const bytes = await proof.prove(nonce, this.remote.address);
      if (bytes.length > PROOF_BYTES_MAX) throw tooManyBytes('a proof', PROOF_BYTES_MAX, bytes.length);
      if (this.over) return;
      this.sendPiece(Piece.PROOF, bytes);
      this.#stage = 'proven';
    } catch (error) {
      this.abandon(asError(error));
    }
  }

  protected override failed(error: Error): void {
    this.#dialling.ended();
    this.#result.reject(error);
  }
}
