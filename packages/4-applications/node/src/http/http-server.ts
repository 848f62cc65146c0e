import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { MetricFamily, ReadinessCheck } from '@flotilla/cluster';
import { addressInUse, invalidConfig } from '@flotilla/errors/internal';
import { discardUnreadBodies, hasPeerDescriptor } from '@flotilla/transport-ws/internal';
import { printable, printableJson } from '../log/printable.js';
import type { ApiListener } from './api-listener.js';
import { isAllowedHost, parseHttpAddress } from './http-address.js';
import { ProcessMetrics } from './process-metrics.js';
import { prometheusText, TEXT_FORMAT_TYPE } from './prometheus.js';
import { sendApiIsOff } from './public-http.js';
import { targetOf } from './request-target.js';
import { withGroupsSummed } from './summed-groups.js';

/** The data behind the HTTP endpoints. Every call is answered from local state, with or without a leader. */
export interface HttpSource {
  /** Why the process should be restarted, or undefined if it is healthy. */
  livenessProblem(): string | undefined;
  readiness(): readonly ReadinessCheck[];
  /** The body of `/status`. Undefined while the server starts. */
  status(): object | undefined;
  metrics(): Promise<Iterable<MetricFamily>>;
  /** Gets the cause of each answer with the status 500. */
  failed(error: unknown): void;
}

/** `/livez`, `/readyz`, `/metrics`, `/status` and `/console` of one server. */
export interface HttpEndpoint {
  /** Its address, with the port resolved. */
  readonly address: string;
  close(): Promise<void>;
}

/** Connections at a time, without and with the API, whose callers and watches keep theirs open. */
const CONNECTIONS_MAX = 256;
const API_CONNECTIONS_MAX = 16_384;
/** Proxies commonly keep an idle connection for a minute (ms). */
const API_KEEP_ALIVE_MS = 65_000;
/** Holds the longest key, percent-encoded, and the longest token. */
const HEADER_BYTES_MAX = 65_536;

const PLAIN = 'text/plain; charset=utf-8';

/** Its observers cannot be removed, so all servers of a program share them. */
let sharedProcessMetrics: ProcessMetrics | undefined;

/**
 * Listens on an `http:` URL. On loopback, and anywhere if there are `allowedHosts`, it refuses foreign host names.
 *
 * @param api Answers the requests below `/v1/`
 * @throws {FlotillaError} InvalidConfig for an invalid address, AddressInUse if the port is taken
 */
export async function startHttp(
  address: string,
  allowedHosts: readonly string[],
  source: HttpSource,
  api?: ApiListener,
): Promise<HttpEndpoint> {
  const url = parseHttpAddress(address);
  const processMetrics = (sharedProcessMetrics ??= new ProcessMetrics());
  const allowed = [...allowedHosts, url.hostname];
  let checksHosts = true;
  const limits = { connectionsCheckingInterval: 1_000, maxHeaderSize: HEADER_BYTES_MAX };
  const server = createServer(limits, (request, response) => {
    const foreign = checksHosts ? hostsOf(request).find((host) => !isAllowedHost(host, allowed)) : undefined;
    const isForApi = /^\/v1(?:[/?]|$)/.test(targetOf(request));
    if (isForApi && foreign === undefined && api !== undefined) return api.answerPrivate(request, response);
    response.setHeader('x-content-type-options', 'nosniff');
    if (foreign !== undefined) {
      response.writeHead(403, { 'content-type': PLAIN });
      response.end(
        `the host "${printable(foreign)}" is not allowed: use an address or localhost, or add the name to ` +
          'the setting allowedHosts (--allowed-hosts)\n',
      );
      return;
    }
    if (isForApi) return sendApiIsOff(response);
    answer(request, response, source, processMetrics).catch((error: unknown) => {
      source.failed(error);
      if (!response.headersSent) response.writeHead(500, { 'content-type': PLAIN });
      response.end('internal error; see the log\n');
    });
  });
  discardUnreadBodies(server);
  // Slow clients are disconnected. The API has an earlier deadline for bodies, with an answer of its own.
  server.requestTimeout = api === undefined ? 10_000 : 30_000;
  server.headersTimeout = 10_000;
  server.maxConnections = api === undefined ? CONNECTIONS_MAX : API_CONNECTIONS_MAX;
  if (api !== undefined) server.keepAliveTimeout = API_KEEP_ALIVE_MS;
  server.on('connection', (socket) => {
    if (hasPeerDescriptor(socket)) socket.destroy();
  });
  const host = url.hostname.replace(/^\[|\]$/g, '');
  await listen(server, Number(url.port === '' ? 80 : url.port), host, address);
  api?.adopt(server);
  const { port, address: bound } = server.address() as AddressInfo;
  checksHosts = allowedHosts.length > 0 || /^(?:::1$|(?:::ffff:)?127\.)/.test(bound);
  return {
    address: `http://${url.hostname}:${port}`,
    close: async () => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      await closed;
    },
  };
}

/** The hosts that a request names: in its header, which probes may omit, and in an absolute target. */
function hostsOf({ headers, url = '' }: IncomingMessage): readonly string[] {
  const [, inTarget = ''] = /^[a-z]+:\/\/([^/?#]*)/i.exec(url) ?? [];
  return [headers.host ?? '', inTarget].filter((host) => host !== '');
}

function listen(server: Server, port: number, host: string, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (cause: NodeJS.ErrnoException) => {
      const taken = `${address} is taken by another process; give another one with --http, or with the option http in a program`;
      const message = `http: cannot listen on ${address}: ${cause.message}`;
      if (cause.code === 'EADDRINUSE') reject(addressInUse(address, taken, { cause }));
      else reject(invalidConfig('http', cause.message, { message, cause }));
    });
    // Workers of node:cluster would otherwise share the port, and answer for each other.
    server.listen({ port, host, exclusive: true }, () => resolve());
  });
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  source: HttpSource,
  processMetrics: ProcessMetrics,
): Promise<void> {
  const url = URL.parse(request.url ?? '/', 'http://localhost');
  const send = (status: number, type: string, body: string): void => {
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
    response.end(request.method === 'HEAD' ? undefined : body);
  };
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    send(405, PLAIN, 'only GET and HEAD\n');
    return;
  }
  switch (url?.pathname) {
    case '/livez': {
      const problem = source.livenessProblem();
      send(problem === undefined ? 200 : 503, PLAIN, problem === undefined ? 'ok\n' : `${printable(problem)}\n`);
      return;
    }
    case '/readyz': {
      const checks = source.readiness();
      const ready = checks.every((check) => check.ok);
      const isVerbose = url.searchParams.has('verbose');
      send(ready ? 200 : 503, PLAIN, isVerbose ? verbose(checks, ready) : ready ? 'ok\n' : notReady(checks));
      return;
    }
    case '/status': {
      const status = source.status();
      if (status === undefined) send(503, PLAIN, notReady(source.readiness()));
      else send(200, 'application/json', `${printableJson(status)}\n`);
      return;
    }
    case '/metrics': {
      const groups = url.searchParams.get('groups') ?? 'each';
      if (groups !== 'each' && groups !== 'sum') return send(400, PLAIN, 'groups must be each or sum\n');
      const families = Array.from(await source.metrics(), (family) =>
        groups === 'sum' ? withGroupsSummed(family) : family,
      );
      send(200, TEXT_FORMAT_TYPE, await prometheusText(families, processMetrics));
      return;
    }
    case '/console':
      return sendConsole(response, request.method === 'HEAD');
    default:
      send(
        404,
        PLAIN,
        'not found; there are /livez, /readyz?verbose, /metrics, /status and /console, and the API below /v1/\n',
      );
  }
}

function notReady(checks: readonly ReadinessCheck[]): string {
  const failed = checks.filter((check) => !check.ok);
  return `not ready: ${failed.map(({ name, detail }) => `${name}: ${printable(detail)}`).join('; ')}\n`;
}

function verbose(checks: readonly ReadinessCheck[], ready: boolean): string {
  const lines = checks.map(
    ({ ok, warning, name, detail }) =>
      `${ok ? (warning === true ? '[!]' : '[+]') : '[-]'} ${name} ${ok ? (warning === true ? 'warning' : 'ok') : 'failed'}: ${printable(detail)}\n`,
  );
  return `${lines.join('')}${ready ? 'ready' : 'not ready'}\n`;
}

/** The page is self-contained, connects only to this server, and cannot be framed. */
const POLICY =
  "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Answers with the console: a page that reads `/status` and `/metrics`, and calls the HTTP API. */
async function sendConsole(response: ServerResponse, isHead: boolean): Promise<void> {
  const { CONSOLE_PAGE } = await import('./console-page.js');
  if (CONSOLE_PAGE === undefined) {
    response.writeHead(404, { 'content-type': PLAIN });
    response.end('this server runs from sources, and has no console: build it with npm run build\n');
    return;
  }
  response.writeHead(200, {
    'content-type': 'text/html; charset=utf-8',
    'cache-control': 'no-store',
    'content-security-policy': POLICY,
  });
  response.end(isHead ? undefined : CONSOLE_PAGE);
}
