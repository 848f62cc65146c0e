import type { IncomingMessage } from 'node:http';
import { isIP, type LookupFunction, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { FlotillaError } from '@flotilla/errors';
import { awaitsRenewal, reasonOf, toFlotillaError, unauthorized, unreachable } from '@flotilla/errors/internal';
import { type Handshake, isLoopbackAddress, type RemoteIdentity, unauthorizedPeer } from '@flotilla/transport/internal';
import type { MessageSocket } from '@flotilla/transport/multiplex';
import { abortError } from '@flotilla/transport/internal/multiplex';
import type { Runtime } from '@flotilla/runtime';
import { WebSocket } from 'ws';
import { plainRefused, type WebSocketAddress } from './address.js';
import { DIALLED_HEADER } from './direct-request.js';
import { greetedInMs, offeredProtocols } from './early-hello.js';
import { type CheckedOptions, REFUSAL_HEADER, type ResolvedAddress } from './options.js';
import { resolveHost } from './resolve.js';
import { showedAuthority, tlsIdentity, type CheckedTls, trustAnchors } from './tls.js';
import { NodeMessageSocket, wsOptions } from './node-message-socket.js';

/** The side that dials. */
interface Dialler {
  readonly tls: CheckedTls | undefined;
  /** Whether it also listens, as a server does. */
  readonly listens: boolean;
  /** The only address of the host to connect to. */
  readonly ip: string | undefined;
  readonly handshake: Handshake;
}

/**
 * Opens a WebSocket.
 *
 * @throws {FlotillaError} InvalidConfig, Unreachable, Unauthorized, Overloaded; Aborted by the signal
 */
export async function connect(
  address: WebSocketAddress,
  checked: CheckedOptions,
  { tls, listens, ip, handshake }: Dialler,
  signal: AbortSignal,
): Promise<MessageSocket> {
  const secureOptions = address.secure ? tlsOptions(address, tls, checked) : {};
  const lookUp = ip === undefined ? checked : { ...checked, resolve: async () => [{ address: ip, family: isIP(ip) }] };
  const resolved = anyFirst(await resolveHost(address, lookUp), checked.runtime);
  if (signal.aborted) throw abortError(`dialling ${address.url}`, signal);
  const hasZeroMask = listens && checked.allowPlain === undefined;
  const dialled = [new URL(address.url).host, ...resolved.map((each) => each.address)].join(' ');
  return new Promise((resolve, reject) => {
    const startMs = checked.runtime.now();
    const webSocket = new WebSocket(address.url, offeredProtocols(handshake, checked.limits), {
      ...wsOptions,
      ...secureOptions,
      ...(!address.secure && { headers: { [DIALLED_HEADER]: dialled } }),
      lookup: lookupOf(resolved),
      // Random masks protect proxies (RFC 6455, 10.3). No proxy reads what servers send each other over mutual TLS or
      // loopback, and a mask of zero saves both sides a pass over every byte.
      ...(hasZeroMask ? { generateMask: (mask: Buffer): void => void mask.fill(0) } : {}),
    });
    let remote: RemoteIdentity | undefined;
    let stream: IncomingMessage['socket'] | undefined;
    const fail = (error: Error): void => {
      signal.removeEventListener('abort', onAbort);
      reject(error);
      webSocket.terminate();
    };
    const onAbort = (): void => fail(abortError(`dialling ${address.url}`, signal));
    signal.addEventListener('abort', onAbort, { once: true });
    webSocket.on('upgrade', (response) => {
      if (address.secure && showedAuthority(response.socket as TLSSocket)) return fail(shownAuthority(address.url));
      stream = response.socket;
      try {
        remote = remoteIdentity(address, response.socket, checked);
      } catch (error) {
        fail(unauthorizedPeer(address.url, reasonOf(toFlotillaError(error))));
      }
    });
    webSocket.on('unexpected-response', (_request, response: IncomingMessage) => {
      response.resume();
      const reason = response.headers[REFUSAL_HEADER];
      if (typeof reason === 'string') fail(unauthorizedPeer(address.url, `refused this side: ${reason}`));
      else fail(refusedBy(address.url, response.statusCode ?? 0));
    });
    webSocket.on('error', (error: NodeJS.ErrnoException) => fail(connectError(address.url, error)));
    webSocket.on('open', () => {
      signal.removeEventListener('abort', onAbort);
      if (remote === undefined || stream === undefined)
        return fail(connectError(address.url, new Error('the WebSocket opened without a socket')));
      if (!address.secure && !remote.loopback && checked.allowPlain === undefined) {
        return fail(plainRefused(address.url, 'the remote address is not loopback'));
      }
      webSocket.removeAllListeners('error');
      const socket = new NodeMessageSocket(webSocket, stream, remote, checked.metrics);
      socket.greetedInMs = greetedInMs(webSocket.protocol, address.secure, checked.runtime.now() - startMs);
      socket.passWholeFrames(stream, hasZeroMask ? 'zero' : 'random');
      resolve(socket);
    });
  });
}

function tlsOptions(
  address: WebSocketAddress,
  tls: CheckedTls | undefined,
  { authority, identify }: CheckedOptions,
): object {
  const material = tls?.material ?? { ca: authority && trustAnchors([authority]) };
  const serverName = tls?.given.serverName;
  const name = serverName ?? address.parsed.host;
  const isName = serverName !== undefined || address.parsed.kind === 'name';
  const anyHost = identify && { checkServerIdentity: () => undefined };
  return { ...material, ...anyHost, rejectUnauthorized: true, ...(isName ? { servername: name } : {}) };
}

/**
 * Reorders the addresses: starts with a random one of the same family as the first. A name may stand for several
 * servers, and a repeated dial should be able to reach another one.
 */
function anyFirst(
  resolved: readonly [ResolvedAddress, ...ResolvedAddress[]],
  runtime: Runtime,
): readonly [ResolvedAddress, ...ResolvedAddress[]] {
  const alike = resolved.filter(({ family }) => family === resolved[0].family);
  const first = alike[Math.floor(runtime.random() * alike.length)] ?? resolved[0];
  return [first, ...resolved.filter((each) => each !== first)];
}

/** A lookup function that returns the addresses that were already checked, so that no other is connected to. */
function lookupOf(resolved: readonly [ResolvedAddress, ...ResolvedAddress[]]): LookupFunction {
  return (_host, options, callback) => {
    if (options.all === true) callback(null, [...resolved]);
    else callback(null, resolved[0].address, resolved[0].family);
  };
}

function remoteIdentity(address: WebSocketAddress, socket: Socket, { identify }: CheckedOptions): RemoteIdentity {
  return {
    address: address.url,
    tls: address.secure ? tlsIdentity(socket as TLSSocket, 'dialled', identify) : undefined,
    loopback: isLoopbackAddress(socket.remoteAddress ?? ''),
  };
}

function shownAuthority(url: string): Error {
  return unauthorizedPeer(url, 'uses the certificate of an authority (CA:TRUE) as its own');
}

function refusedBy(url: string, status: number): Error {
  if (status === 401 || status === 403) {
    const reason = `refused by the listener with HTTP status ${status} because of the certificate, the origin or a proxy; see its log. Proxies, and clients with only a token, need an address of --listen-pages`;
    return unauthorizedPeer(url, reason);
  }
  if (status === 502 || status === 504)
    return unreachable(url, `the proxy at ${url} reaches no server (HTTP status ${status})`);
  if (status === 426)
    return unreachable(url, `the proxy at ${url} must pass on the headers Upgrade and Connection (HTTP status 426)`);
  if (status === 503) {
    return new FlotillaError('Overloaded', {
      message: `${url} accepts no more connections`,
      details: { resource: `connections of ${url}`, limit: 0 },
    });
  }
  return unreachable(
    url,
    `${url} answered with HTTP status ${status}: not a Flotilla listener. Is it the address for HTTP, or of another program?`,
  );
}

/** Error codes of OpenSSL, Node and Deno for a certificate that is not trusted. */
const CERTIFICATE_ERROR =
  /^(CERT_|UNABLE_TO_|DEPTH_ZERO_|SELF_SIGNED_|ERR_TLS_CERT_|INVALID_CA|INVALID_PURPOSE|HOSTNAME_MISMATCH)|ALERT_(CERTIFICATE|BAD_CERTIFICATE|UNKNOWN_CA|UNSUPPORTED_CERTIFICATE|ACCESS_DENIED)/;

function connectError(url: string, error: NodeJS.ErrnoException): Error {
  const causes: readonly Error[] = isAggregate(error) ? error.errors : [error];
  const forbidden = causes.find(({ name }) => name === 'NotCapable');
  if (forbidden !== undefined) return toFlotillaError(forbidden);
  const { code = '' } = error;
  if (CERTIFICATE_ERROR.test(code)) {
    const isUnclear = 'Deno' in globalThis && code === 'UNABLE_TO_VERIFY_LEAF_SIGNATURE';
    const hint = isUnclear ? '; Deno also says this if the certificate of the listener has expired' : '';
    const overrides = {
      message: `${url}: a certificate was not accepted, either theirs or ours (${code}: ${error.message})${hint}`,
      cause: error,
    };
    return code === 'CERT_HAS_EXPIRED' ? awaitsRenewal('certificate', code, overrides) : unauthorized(code, overrides);
  }
  const messages = isAggregate(error) ? error.errors.map((each) => String(each)).join('; ') : error.message;
  return unreachable(url, `${url} cannot be reached: ${messages}`, { cause: error });
}

/** By name, because Node's errors are of another realm in a sandbox. */
function isAggregate(error: Error): error is AggregateError {
  return error.name === 'AggregateError';
}
