import type { ConnectOptions, QuicSession } from '@flotilla/quic-transport-ponyfill';
import { onAbort, type Runtime, type Timer } from '@flotilla/runtime';
import type { HandshakePacer, Turn } from './handshake-pacer.js';

/** More than Chromium's longest delay of a handshake and its own timeout together (ms). */
const HANDSHAKE_MAX_MS = 120_000;
/** How long a session waits for the next dial (ms). Its server waits 5 s for a hello. */
const UNCLAIMED_MS = 4_000;

/** The part of a session that is used here. */
type Closable = Pick<QuicSession, 'close'>;

/** How one dial gets its session. */
export interface PacedDial<Session> {
  /** Rejects with the reason of the signal in `options`, but the handshake goes on. */
  readonly open: (url: string, options: ConnectOptions) => Promise<Session>;
  /** Call it when the session has ended. @param isLost False if the page has closed it */
  readonly sessionEnded: (isLost: boolean) => void;
  /** Call it when the dial has ended, in whatever way. */
  readonly release: () => void;
}

/** A handshake that no dial waits for. */
interface Unclaimed<Session> {
  readonly session: Promise<Session>;
  expiry?: Timer;
}

/**
 * The handshakes of one transport in Chromium. A handshake that the browser delays may take longer than its dial. To
 * abort it would count as one more failure, so it goes on, and the next dial of its address takes it over.
 */
export class PacedSessions<Session extends Closable> {
  readonly #runtime: Runtime;
  readonly #pacer: HandshakePacer;
  readonly #connect: (url: string, options: ConnectOptions) => Promise<Session>;
  readonly #unclaimed = new Map<string, Unclaimed<Session>>();

  constructor(runtime: Runtime, pacer: HandshakePacer, connect: PacedDial<Session>['open']) {
    this.#runtime = runtime;
    this.#pacer = pacer;
    this.#connect = connect;
  }

  /** Resolves once the address may be dialled. Rejects as `HandshakePacer.turn` does. */
  async begin(address: string, signal: AbortSignal): Promise<PacedDial<Session>> {
    let session = this.#claim(address);
    const turn = session === undefined ? await this.#pacer.turn(address, signal) : undefined;
    let isTaken = false;
    return {
      open: async (url, { signal: dialling, ...options }) => {
        dialling?.throwIfAborted();
        session ??= this.#handshake(url, options, turn);
        const opened = await untilAborted(session, dialling);
        isTaken = true;
        return opened;
      },
      sessionEnded: (isLost) => this.#pacer.sessionEnded(address, isLost),
      release: () => {
        if (session === undefined) turn?.end('unused');
        else if (!isTaken) this.#keep(address, session);
      },
    };
  }

  async #handshake(url: string, options: ConnectOptions, turn: Turn | undefined): Promise<Session> {
    try {
      const session = await this.#connect(url, { ...options, connectTimeoutMs: HANDSHAKE_MAX_MS });
      turn?.end('opened');
      return session;
    } catch (error) {
      turn?.end({ error });
      throw error;
    }
  }

  #claim(address: string): Promise<Session> | undefined {
    const unclaimed = this.#unclaimed.get(address);
    this.#unclaimed.delete(address);
    unclaimed?.expiry?.cancel();
    return unclaimed?.session;
  }

  #keep(address: string, session: Promise<Session>): void {
    const unclaimed: Unclaimed<Session> = { session };
    const isKept = (): boolean => this.#unclaimed.get(address) === unclaimed;
    this.#discard(address);
    this.#unclaimed.set(address, unclaimed);
    session.then(
      () => isKept() && (unclaimed.expiry = this.#runtime.setTimer(UNCLAIMED_MS, () => this.#discard(address))),
      () => isKept() && this.#unclaimed.delete(address),
    );
  }

  #discard(address: string): void {
    this.#claim(address)?.then(
      (session) => {
        session.close();
        this.#pacer.sessionEnded(address, false);
      },
      // The pacer has counted the failure, and no dial waits for it.
      () => undefined,
    );
  }
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const forget = signal && onAbort(signal, () => reject(signal.reason));
  return Promise.race([promise, aborted]).finally(forget);
}
