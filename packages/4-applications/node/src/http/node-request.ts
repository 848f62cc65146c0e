import type { IncomingMessage, ServerResponse } from 'node:http';
import { internalError, notReady } from '@flotilla/errors/internal';
import {
  type ApiRequest,
  BODY_MS,
  bodyIncomplete,
  bodyTooLarge,
  bodyTooSlow,
  type EventStream,
  READER_MS,
  type Reply,
} from '@flotilla/http/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { discardBody } from '@flotilla/transport-ws/internal';
import { closeAfter } from './http-connections.js';
import type { RunningRequest } from './http-drain.js';
import { isLocalRequest } from './local-request.js';
import { targetOf } from './request-target.js';

const UNREAD_BYTES_MAX = 67_108_864;
/** A file must arrive within this time, in ms. The server allows no request more. */
const FILE_MS = 30_000;

/** A request to the HTTP API that a server of `node:http` has received. */
export class NodeRequest implements ApiRequest, RunningRequest {
  readonly method: string;
  readonly target: string;
  readonly basePath: string;
  readonly response: ServerResponse;
  readonly #incoming: IncomingMessage;
  readonly #trustsLocal: boolean;
  #gone: AbortController | undefined;
  #reply: Reply | undefined;

  constructor(incoming: IncomingMessage, response: ServerResponse, basePath: string, trustsLocal: boolean) {
    const url = targetOf(incoming).slice(basePath.length);
    this.method = incoming.method ?? 'GET';
    this.basePath = basePath;
    // curl sends a query as it was typed, and Node makes a character of each byte.
    this.target = url.replaceAll(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
    this.#incoming = incoming;
    this.response = response;
    this.#trustsLocal = trustsLocal;
  }

  get address(): string {
    return this.#incoming.socket.remoteAddress ?? '';
  }

  get routeId(): string | undefined {
    return this.#reply?.routeId;
  }

  get fileBytes(): number {
    const { body, headers } = this.#reply ?? {};
    const isFile = typeof body === 'object' && 'next' in body && body.isFile === true;
    return isFile && this.method !== 'HEAD' ? Number(headers?.['content-length'] ?? Infinity) : 0;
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
    this.response.once('close', abort);
    if (socket.destroyed) abort();
    return gone.signal;
  }

  /** Resolves when the reader has taken the whole reply, or has gone. */
  send(reply: Reply): void | Promise<void> {
    this.#reply = reply;
    return send(this.response, reply, this);
  }

  endStream(): void {
    const body = this.#reply?.body;
    if (typeof body === 'object' && 'next' in body && body.isFile !== true) body.close();
  }

  endWait(): void {
    if (this.#reply === undefined) this.#gone?.abort(notReady('the server is stopping; ask another one'));
  }

  get whoIsTrusted(): string | undefined {
    if (!this.#trustsLocal) return undefined;
    return "Only requests from this computer to the server's own address and port need none, and not through a proxy";
  }

  isTrusted(): boolean {
    return this.#trustsLocal && isLocalRequest(this.#incoming);
  }

  header(name: string): string | undefined {
    return this.#incoming.headers[name] as string | undefined;
  }

  async *chunks(bytesMax: number): AsyncGenerator<Uint8Array, void, undefined> {
    const incoming = this.#incoming;
    if (Number(incoming.headers['content-length']) > bytesMax) throw bodyTooLarge(bytesMax);
    const timer = systemRuntime.setTimer(FILE_MS, () => incoming.destroy());
    let length = 0;
    try {
      for await (const chunk of incoming.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        if ((length += chunk.length) > bytesMax) break;
        yield chunk;
      }
    } catch {
      throw bodyIncomplete();
    } finally {
      timer.cancel();
    }
    if (length > bytesMax) throw bodyTooLarge(bytesMax);
  }

  body(bytesMax: number): Promise<Uint8Array> {
    const incoming = this.#incoming;
    if (Number(incoming.headers['content-length']) > bytesMax) return Promise.reject(bodyTooLarge(bytesMax));
    if (incoming.destroyed) return Promise.reject(bodyIncomplete());
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let length = 0;
      // The listeners hold the body, and on Deno an idle connection holds its last request.
      const stopListening = (): void => {
        timer.cancel();
        incoming.off('data', onData).off('error', onError).off('end', onEnd);
      };
      const fail = (error: Error): void => {
        stopListening();
        discardBody(incoming);
        reject(error);
      };
      const onData = (chunk: Buffer): void => {
        if ((length += chunk.length) > bytesMax) fail(bodyTooLarge(bytesMax));
        else chunks.push(chunk);
      };
      const onError = (): void => fail(bodyIncomplete());
      const onEnd = (): void => {
        stopListening();
        resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
      };
      const timer = systemRuntime.setTimer(BODY_MS, () => {
        closeAfter(this.response);
        fail(bodyTooSlow());
      });
      incoming.on('data', onData).on('error', onError).on('end', onEnd);
    });
  }
}

function send(response: ServerResponse, { status, headers, body }: Reply, request: ApiRequest): void | Promise<void> {
  if (typeof body === 'object' && 'next' in body)
    return stream(response.writeHead(status, headers), body, Number(headers['content-length'] ?? Infinity), request);
  // This answer may wait behind others, which a client reads only when it has sent all its requests.
  discardBody(response.req);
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

/** @param bytesLeft The size of a file, or Infinity */
async function stream(
  response: ServerResponse,
  events: EventStream,
  bytesLeft: number,
  { method, signal }: ApiRequest,
): Promise<void> {
  // A file's last chunk is passed to `end`. Without it, `end` writes nothing, and on Deno's TLS that often hangs.
  let lastOfFile: string | Uint8Array | undefined;
  signal.addEventListener('abort', () => events.close());
  try {
    while (method !== 'HEAD' && !signal.aborted) {
      const text = await events.next();
      // The next answer on the connection would fill the gap.
      if (text === undefined && bytesLeft > 0 && bytesLeft < Infinity) throw internalError('a file ended too early');
      if (text === undefined) break;
      if ((bytesLeft -= text.length) === 0) lastOfFile ??= text;
      else if (!response.write(text)) await drained(response, 'drain', signal);
    }
  } catch (error) {
    // When the client disconnects, the file is closed and a pending read rejects. That is not a server error.
    if (!signal.aborted) throw error;
  } finally {
    events.close();
  }
  if (signal.aborted && events.isFile === true) return void response.destroy();
  response.end(lastOfFile);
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
