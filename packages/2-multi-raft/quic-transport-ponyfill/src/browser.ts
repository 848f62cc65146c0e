import { connectBy, isFramed, type OpenSession, startWebTransport } from './connect-by.js';
import { QuicError } from './errors.js';
import type { QuicListener } from './listener.js';
import { connectBrowser } from './native/browser.js';
import type { ConnectOptions, ListenOptions } from './options.js';
import type { QuicSession } from './session.js';

export * from './interface.js';

/**
 * `connect` for pages and workers, through the browser's own WebTransport: `https://host:port/path` only. The browser
 * checks certificates, so `options.tls` is ignored, and `serverCertificateHashes` is passed on.
 *
 * @throws QuicError `InvalidArgument`, `Unsupported` (quic:, which no browser supports); all other errors reject
 * `ready`
 */
export function connect(url: string | URL, options: ConnectOptions = {}): QuicSession {
  return connectBy(url, options, { webTransport: open });
}

/** Always rejects: a browser cannot listen. @throws QuicError `Unsupported` */
export function listen(_options: ListenOptions): Promise<QuicListener> {
  return Promise.reject(new QuicError('Unsupported', 'a browser cannot listen'));
}

const open: OpenSession = async (request, signal) => {
  const native = await connectBrowser({
    url: request.target,
    framed: isFramed(request),
    signal,
    serverCertificateHashes: request.hashes,
  });
  return startWebTransport(native, request, signal);
};
