import {
  connectBy,
  type ConnectRequest,
  hostOf,
  isFramed,
  type OpenSession,
  started,
  startWebTransport,
} from './connect-by.js';
import { checkAuthorityIsSet, stackStreams } from './defaults.js';
import type { NativeConnectOptions, NativeSession } from './native/native-session.js';
import { selectBackend } from './native/select-backend.js';
import type { ConnectOptions } from './options.js';
import type { QuicSession } from './session.js';
import { FramedCore } from './session/framed-core.js';

/**
 * Connects to a listener. Returns immediately, like the constructor of W3C WebTransport; `ready` reports the result.
 * `quic://host:port` is raw QUIC with `options.alpn`, between programs on Node and Deno. `https://host:port/path` is
 * WebTransport over HTTP/3. Pages have their own `connect`, which uses the browser's WebTransport.
 *
 * @throws QuicError `InvalidArgument` for an invalid URL or option; all other errors reject `ready`
 */
export function connect(url: string | URL, options: ConnectOptions = {}): QuicSession {
  checkAuthorityIsSet(options.tls ?? {}, "trust the platform's authorities");
  return connectBy(url, options, {
    quic: openRaw,
    webTransport: openWebTransport,
    readCertificate: async (der) => (await import('./framing/peer-certificate.js')).readPeerCertificate(der),
  });
}

const openRaw: OpenSession = async (request, signal) => {
  const { certificatesOf, checkProof } = await import('./framing/proof.js');
  const { limits, options, target } = request;
  const { tls = {} } = options;
  const [own] = tls.cert === undefined ? [] : certificatesOf(tls.cert, 'tls.cert');
  const bound = own !== undefined && (tls.proof ?? 'bound') === 'bound';
  const native = await openConnection(request, signal);
  const core = new FramedCore(native, {
    hello: {
      side: 'client',
      check: (chain, signature, nonce) =>
        checkProof(
          chain,
          signature,
          { nonce, clientLeaf: bound ? new Uint8Array(own.raw) : undefined },
          { ca: tls.ca, serverName: tls.serverName ?? hostOf(target), hashes: request.hashes, now: Date.now() },
        ),
    },
    limits,
    carrier: 'quic',
  });
  return started(core, signal);
};

const openWebTransport: OpenSession = async (request, signal) => {
  const connection = await openConnection(request, signal);
  const { connectHttp3 } = await import('./http3/index.js');
  const { target } = request;
  const path = `${target.pathname}${target.search}`;
  const native = await connectHttp3(connection, { authority: target.host, path, framed: isFramed(request), signal });
  return startWebTransport(native, request, signal);
};

async function openConnection(request: ConnectRequest, signal: AbortSignal): Promise<NativeSession> {
  const { limits, options, target } = request;
  const { tls = {} } = options;
  const backend = await selectBackend(options.backend ?? 'auto', { clientCertificates: false });
  const native: NativeConnectOptions = {
    hostname: hostOf(target),
    port: target.port === '' ? 443 : Number(target.port),
    serverName: tls.serverName ?? hostOf(target),
    alpn: [request.protocol],
    ca: tls.ca,
    cert: tls.cert,
    key: tls.key,
    serverCertificateHashes: request.hashes,
    idleTimeoutMs: limits.idleTimeoutMs,
    maxStreams: stackStreams(limits.granted),
    signal,
  };
  return backend.connect(native);
}
