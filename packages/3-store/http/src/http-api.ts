import { concat, utf8Encode } from '@flotilla/bytes/internal';
import { coreOf, type FlotillaClient } from '@flotilla/client/internal';
import { checkOptionNames, checkOptions, FUNCTION, LIST, oneOf, type Rules } from '@flotilla/errors/internal';
import { type AccessSources, EndpointAccess } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import { Api } from './api.js';
import { BODY_MS, type EventStream, type Reply } from './exchange.js';
import type { Failure } from './failures.js';
import { bodyIncomplete, bodyTooLarge, bodyTooSlow, errorReply, Refusal } from './refusals.js';
import { remoteVerifier } from './remote-verifier.js';

/** Options for `httpApi`. */
export interface HttpApiOptions {
  /** `token` (default): every request needs one. `none`: a request without a token has all rights of the client. */
  readonly auth?: 'token' | 'none';
  /** Origins of the pages that may call, such as `https://app.example` (default none). */
  readonly allowedOrigins?: readonly string[];
  /** The path below which the handler is mounted, such as `/db` for `/db/v1/kv/KEY`. */
  readonly basePath?: string;
  /**
   * Gets a line when requests are refused for their token, origin or limits: at most one a second for each code. Also
   * gets the cause of each answer with the status 500, which otherwise goes to `console.error`.
   */
  readonly log?: (line: string) => void;
}

const RULES: Rules = {
  auth: oneOf('token', 'none'),
  allowedOrigins: LIST,
  basePath: {
    must: 'be a path such as /db',
    holds: (value) => typeof value === 'string' && /^(\/[\w.~-]+)*\/?$/.test(value),
  },
  log: FUNCTION,
};

/**
 * The HTTP API as a handler, for `Deno.serve` and its like. It serves the routes below `/v1/`, and never rejects.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig
 */
export function httpApi(client: FlotillaClient, options: HttpApiOptions = {}): (request: Request) => Promise<Response> {
  checkOptions(options, RULES);
  checkOptionNames(options, Object.keys(RULES));
  const { auth, allowedOrigins = [], log } = options;
  const basePath = (options.basePath ?? '').replace(/\/$/, '');
  const { named, parts } = coreOf(client).services;
  const { runtime } = parts;
  const sources: AccessSources = {
    tokens: remoteVerifier(parts),
    keyspace: (name, create) => named.entry(name, create),
    log: (refusal) => log?.(`access.refused ${JSON.stringify({ ...refusal, address: undefined })}`),
  };
  const access = new EndpointAccess(runtime, () => sources);
  const failed = (failure: Failure): void => (log ?? console.error)(`http.failed ${JSON.stringify(failure)}`);
  const api = new Api(client, { access, allowedOrigins, failed });
  return async (request) => {
    const { method, url, headers } = request;
    const target = url.replace(/^[^/]*\/\/[^/]*|#.*/g, '');
    if (!target.startsWith(`${basePath}/`)) {
      return responseOf(errorReply(new Refusal(404, 'NotFound', `the routes are below ${basePath}/v1/`)), method);
    }
    const answer = await api.answer({
      method,
      basePath,
      target: target.slice(basePath.length).replaceAll(/[^\0-\x7f]+/g, (text) => encodeURI(text.toWellFormed())),
      address: '',
      get signal() {
        return request.signal;
      },
      isTrusted: () => auth === 'none',
      header: (name) => headers.get(name) ?? undefined,
      body: (bytesMax) => readBody(runtime, request, bytesMax),
    });
    return responseOf(answer, method);
  };
}

async function readBody(runtime: Runtime, { body, headers }: Request, bytesMax: number): Promise<Uint8Array> {
  if (Number(headers.get('content-length')) > bytesMax) throw bodyTooLarge(bytesMax);
  if (body === null) return new Uint8Array(0);
  const reader = body.getReader();
  let isLate = false;
  const cancel = (): void => void reader.cancel().catch(() => undefined);
  const timer = runtime.setTimer(BODY_MS, () => ((isLate = true), cancel()));
  try {
    const chunks: Uint8Array[] = [];
    for (let length = 0; ;) {
      const { value } = await reader.read().catch(() => Promise.reject(bodyIncomplete()));
      if (isLate) throw bodyTooSlow();
      if (value === undefined) return concat(chunks);
      if ((length += value.length) > bytesMax) throw bodyTooLarge(bytesMax);
      chunks.push(value);
    }
  } finally {
    timer.cancel();
    reader.releaseLock();
  }
}

function responseOf({ status, headers, body }: Reply, method: string): Response {
  const isStream = typeof body === 'object' && 'next' in body;
  if (method !== 'HEAD') return new Response(isStream ? streamOf(body) : (body as BodyInit), { status, headers });
  if (isStream) body.close();
  else if (body !== undefined)
    headers['content-length'] = String((typeof body === 'string' ? utf8Encode(body) : body).length);
  return new Response(null, { status, headers });
}

function streamOf(events: EventStream): ReadableStream<Uint8Array> {
  const encoder = new TextEncoder();
  let isCancelled = false;
  return new ReadableStream({
    async pull(controller) {
      const text = await events.next();
      if (isCancelled) return;
      if (text === undefined) controller.close();
      else controller.enqueue(typeof text === 'string' ? encoder.encode(text) : text);
    },
    cancel() {
      isCancelled = true;
      events.close();
    },
  });
}
