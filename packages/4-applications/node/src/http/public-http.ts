import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { demandUpgrade, type PageHttp } from '@flotilla/transport-ws/internal';
import type { ApiListener } from './api-listener.js';
import { closeAfter } from './http-connections.js';
import { targetOf } from './request-target.js';

const API_IS_OFF = `${JSON.stringify({
  error: {
    code: 'NotFound',
    message: 'the HTTP API is off: start the server with --http-api token or local, or with the option httpApi',
    outcome: 'definite',
    details: {},
  },
})}\n`;

/** Plain HTTP on the listeners for pages: `/readyz` and the API. A proxy may put any path before both. */
export class PublicHttp implements PageHttp {
  readonly #api: ApiListener | undefined;
  readonly #isReady: () => boolean;

  constructor(api: ApiListener | undefined, isReady: () => boolean) {
    this.#api = api;
    this.#isReady = isReady;
  }

  adopt(server: Server): void {
    this.#api?.adoptPublic(server);
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    const [path = ''] = targetOf(request).split('?', 1);
    const basePath = this.#api?.basePathIn(path);
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (basePath === undefined && isRead && path.endsWith('/readyz')) this.#sendReadiness(response);
    else if (this.#api !== undefined) this.#api.answerPublic(request, response, basePath ?? '');
    else if (path.includes('/v1/')) sendApiIsOff(response);
    else demandUpgrade(response);
  }

  /** Anybody can ask, so the answer gives no reason. */
  #sendReadiness(response: ServerResponse): void {
    const isReady = this.#isReady();
    if (!isReady) closeAfter(response);
    response.writeHead(isReady ? 200 : 503, { 'content-type': 'text/plain', 'cache-control': 'no-store' });
    response.end(isReady ? 'ok\n' : 'not ready\n');
  }
}

export function sendApiIsOff(response: ServerResponse): void {
  response.writeHead(404, { 'content-type': 'application/json' }).end(API_IS_OFF);
}
