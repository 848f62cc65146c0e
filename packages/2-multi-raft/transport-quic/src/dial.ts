import { type FlotillaError, unreachable } from '@flotilla/errors/internal';
import {
  connect,
  type ConnectOptions,
  type ConnectTlsOptions,
  isQuicError,
  type QuicSession,
} from '@flotilla/quic-transport-ponyfill';
import { isLoopbackAddress, type RemoteIdentity, type TlsIdentity } from '@flotilla/transport';
import type { MessageSocket } from '@flotilla/transport/multiplex';
import { abortError } from '@flotilla/transport/internal/multiplex';
import { ALPN, type QuicAddress, sessionUrl } from './address.js';
import { type CheckedOptions, sessionLimits } from './options.js';
import type { PacedDial } from './paced-sessions.js';
import { dialError } from './session-errors.js';
import { SessionSocket } from './session-socket.js';
import type { PortProbe } from './port-probe.js';

/** How often a server must give a wrong answer before that counts. */
const WRONG_ANSWERS_MAX = 3;

/** Options for a dial. */
export interface DialContext {
  readonly checked: CheckedOptions;
  /** The time after which the dial is aborted, in ms. */
  readonly timeoutMs: number;
  readonly tls: ConnectTlsOptions | undefined;
  /**
   * Returns the identity of the other side by its certificate; undefined if the platform does not show certificates.
   */
  readonly identity: ((session: QuicSession) => TlsIdentity | undefined) | undefined;
  /** Detects a closed port much earlier than QUIC does; undefined if the platform does not support it. */
  readonly probePort: PortProbe | undefined;
  /** Set if the browser throttles handshakes. */
  readonly paced?: PacedDial<QuicSession> | undefined;
}

/**
 * Opens a session.
 *
 * @throws {FlotillaError} InvalidConfig, Unreachable, Unauthorized, Overloaded; Aborted by the signal
 */
export async function connectSession(
  address: QuicAddress,
  { checked, timeoutMs, tls, identity, probePort, paced }: DialContext,
  signal: AbortSignal,
): Promise<MessageSocket> {
  const asked = address.mode === 'webtransport' ? checked.certificateHashes(address.url) : undefined;
  const hashes = await unlessAborted(address, asked, signal);
  // A session's signal also closes it later; this one must only apply to the dial.
  const dialling = new AbortController();
  const onAbort = (): void => dialling.abort(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  const probing = new AbortController();
  probePort?.(address.parsed.host, address.port, probing.signal, () => dialling.abort(portClosed(address.url)));
  try {
    const session = await (paced?.open ?? openSession)(sessionUrl(address), {
      ...sessionLimits(checked, timeoutMs),
      ...(address.mode === 'quic' ? { alpn: ALPN } : {}),
      ...(tls === undefined ? {} : { tls }),
      ...(hashes === undefined
        ? {}
        : { serverCertificateHashes: hashes.map((value) => ({ algorithm: 'sha-256' as const, value })) }),
      backend: checked.backend,
      signal: dialling.signal,
    });
    const remote: RemoteIdentity = {
      address: address.url,
      tls: identity?.(session),
      ...(identity === undefined ? { tlsUnseen: true as const } : {}),
      loopback: isLoopbackAddress(session.remoteAddress?.hostname ?? address.parsed.host),
    };
    const { runtime, metrics } = checked;
    const { hostname = address.parsed.host, port = address.port } = session.remoteAddress ?? {};
    return new SessionSocket(session, {
      side: 'dialled',
      remote,
      runtime,
      metrics,
      ended: ({ by }) => paced?.sessionEnded(by !== 'local'),
      probePort: (until, closed) => probePort?.(hostname, port, until, () => closed(portClosed(address.url))),
    });
  } catch (error) {
    throw signal.aborted ? abortError(`dialling ${address.url}`, signal) : dialError(address.url, error);
  } finally {
    signal.removeEventListener('abort', onAbort);
    probing.abort();
  }
}

/**
 * A busy listener without a relay may answer with bytes that were meant for an earlier connection.
 */
export async function openSession(url: string, options: ConnectOptions): Promise<QuicSession> {
  for (let attempt = 1; ; attempt++) {
    const session = connect(url, options);
    try {
      await session.ready;
      return session;
    } catch (error) {
      if (attempt === WRONG_ANSWERS_MAX || !isQuicError(error, 'PeerUnproven', 'ProtocolViolation')) throw error;
    }
  }
}

/** The function that returns the hashes may take longer than the dial is allowed to. */
async function unlessAborted<T>(
  address: QuicAddress,
  asked: Promise<T> | undefined,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(abortError(`dialling ${address.url}`, signal));
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  try {
    return await Promise.race([asked, aborted]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

function portClosed(url: string): FlotillaError<'Unreachable'> {
  return unreachable(url, `${url} cannot be reached: nothing is listening on this port`);
}
