import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { notReady } from '@flotilla/errors/internal';
import {
  Api,
  type ApiRequest,
  BODY_MS,
  bodyIncomplete,
  bodyTooLarge,
  bodyTooSlow,
  errorReply,
  type EventStream,
  READER_MS,
  type Reply,
} from '@flotilla/http/internal';
import { ENDPOINT_ACCESS, type EndpointAccess } from '@flotilla/kv/internal/endpoint';
import { systemRuntime } from '@flotilla/runtime/system';
import type { OpenNode } from '../server/open-node.js';
import type { ServerConfig } from '../server/server-config.js';
import { isLocalRequest } from './local-request.js';

const UNREAD_BYTES_MAX = 67_108_864;

/** The HTTP API of a server, for each kind of listener. */
export interface ApiListeners {
  /** For the address of the setting `http`. */
  readonly own: RequestListener;
  /** For listeners for pages, where every request needs a token. */
  readonly pages: RequestListener;
}

/** @param opened Returns undefined while the server starts */
export function apiListeners(config: ServerConfig, opened: () => OpenNode | undefined): ApiListeners {
  let api: Api | undefined;
  const firstAnswer = async (request: ApiRequest): Promise<Reply> => {
    const open = opened();
    if (open === undefined) throw notReady('the server is starting');
    const client = await open.gateway.client();
    const access = ENDPOINT_ACCESS.get(open.endpoint) as EndpointAccess;
    api ??= new Api(client, { access, allowedOrigins: config.allowedOrigins, basePath: '' });
    return api.answer(request);
  };
  const listener =
    (trustsLocal: boolean): RequestListener =>
    (incoming, response) => {
      const request = new NodeRequest(incoming, response, trustsLocal);
      (api?.answer(request) ?? firstAnswer(request).catch(errorReply))
        .then((answer) => send(response, answer, request))
        .catch(() => response.destroy());
    };
  return { own: listener(config.httpApi === 'local'), pages: listener(false) };
}

class NodeRequest implements ApiRequest {
  readonly method: string;
  readonly target: string;
  readonly #incoming: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #trustsLocal: boolean;
  #gone: AbortController | undefined;

  constructor(incoming: IncomingMessage, response: ServerResponse, trustsLocal: boolean) {
    const { method = 'GET', url = '/' } = incoming;
    this.method = method;
    // curl sends a query as it was typed, and Node makes a character of each byte.
    this.target = url.replaceAll(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
    this.#incoming = incoming;
    this.#response = response;
    this.#trustsLocal = trustsLocal;
  }

  get address(): string {
    return this.#incoming.socket.remoteAddress ?? '';
  }

  /** Created on demand, since few requests wait. The answer of a pipelined request gets no `close` of its own. */
  get signal(): AbortSignal {
    if (this.#gone !== undefined) return this.#gone.signal;
    const gone = (this.#gone = new AbortController());
    const { socket } = this.#incoming;
    const abort = (): void => {
      socket.off('close', abort);
      gone.abort();
    };
    socket.setMaxListeners(0).once('close', abort);
    this.#response.once('close', abort);
    if (socket.destroyed) abort();
    return gone.signal;
  }

  isTrusted(): boolean {
    return this.#trustsLocal && isLocalRequest(this.#incoming);
  }

  header(name: string): string | undefined {
    return this.#incoming.headers[name] as string | undefined;
  }

  body(bytesMax: number): Promise<Uint8Array> {
    const incoming = this.#incoming;
    if (Number(incoming.headers['content-length']) > bytesMax) return Promise.reject(bodyTooLarge(bytesMax));
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let length = 0;
      const fail = (error: Error): void => {
        timer.cancel();
        chunks.length = 0;
        incoming.removeAllListeners('data');
        reject(error);
      };
      const timer = systemRuntime.setTimer(BODY_MS, () => {
        this.#response.shouldKeepAlive = false;
        fail(bodyTooSlow());
      });
      incoming.on('data', (chunk: Buffer) => {
        if ((length += chunk.length) > bytesMax) fail(bodyTooLarge(bytesMax));
        else chunks.push(chunk);
      });
      incoming.on('error', () => fail(bodyIncomplete()));
      incoming.on('end', () => {
        timer.cancel();
        resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
      });
    });
  }
}

function send(response: ServerResponse, { status, headers, body }: Reply, request: ApiRequest): void | Promise<void> {
  if (typeof body === 'object' && 'next' in body) return stream(response.writeHead(status, headers), body, request);
  // Deno does not discard a body that was refused unread, so the next request on the connection would wait forever.
  if (status >= 400) response.req.resume();
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body));
  response.writeHead(status, headers).end(body);
  if (response.writableLength > 0) return awaitReader(response, request);
}

/** Answers that wait for their readers, oldest first, with their sizes. */
const unread = new Map<ServerResponse, number>();
let unreadBytes = 0;

/** Slow readers must not fill the memory, so the one that has waited longest is disconnected. */
async function awaitReader(response: ServerResponse, { signal }: ApiRequest): Promise<void> {
  const forget = (each: ServerResponse): void => {
    unreadBytes -= unread.get(each) ?? 0;
    unread.delete(each);
  };
  for (const [oldest] of unread) {
    if (unreadBytes <= UNREAD_BYTES_MAX) break;
    oldest.req.socket.destroy();
    forget(oldest);
  }
  unread.set(response, response.writableLength);
  unreadBytes += response.writableLength;
  await drained(response, 'finish', signal);
  forget(response);
}

async function stream(response: ServerResponse, events: EventStream, { method, signal }: ApiRequest): Promise<void> {
  signal.addEventListener('abort', () => events.close());
  try {
    while (method !== 'HEAD' && !signal.aborted) {
      const text = await events.next();
      if (text === undefined) break;
      if (!response.write(text)) await drained(response, 'drain', signal);
    }
  } finally {
    events.close();
  }
  response.end();
  await drained(response, 'finish', signal);
}

/** Waits until the reader has taken what was written, or has gone. Disconnects one that is too slow. */
function drained(response: ServerResponse, event: 'drain' | 'finish', gone: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (gone.aborted) return resolve();
    const timer = systemRuntime.setTimer(READER_MS, () => response.req.socket.destroy());
    const done = (): void => {
      timer.cancel();
      response.off(event, done);
      gone.removeEventListener('abort', done);
      resolve();
    };
    response.once(event, done);
    gone.addEventListener('abort', done);
  });
}
