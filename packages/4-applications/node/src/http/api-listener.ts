import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { MetricFamily } from '@flotilla/cluster';
import { notReady } from '@flotilla/errors/internal';
import {
  Api,
  basePathIn,
  errorReply,
  failureOf,
  forEventSource,
  OTHER_ROUTE,
  type Reply,
} from '@flotilla/http/internal';
import { internalsOf } from '@flotilla/kv/internal/endpoint';
import { withDeadline } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Logger } from '../log/logger.js';
import type { OpenNode } from '../server/open-node.js';
import type { ServerConfig } from '../server/server-config.js';
import { servedDatabases } from '../tenants/served-tenants.js';
import { ApiMetrics } from './api-metrics.js';
import { HttpDrain } from './http-drain.js';
import { NodeRequest } from './node-request.js';

/** A proxy sends requests as soon as the port is open. They wait this long for the node, in ms. */
const START_MS = 10_000;
/** From this cluster level on, all servers take the field `noKey`. */
const NO_KEY_LEVEL = 12;

/** The HTTP API of a server, on all its listeners. */
export class ApiListener {
  readonly basePathIn: typeof basePathIn = basePathIn;
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #opened: Promise<OpenNode>;
  readonly #drain = new HttpDrain(systemRuntime);
  readonly #metrics = new ApiMetrics();
  #api: Api | undefined;

  constructor(config: ServerConfig, logger: Logger, opened: Promise<OpenNode>) {
    this.#config = config;
    this.#logger = logger;
    this.#opened = opened;
  }

  /** Makes `stop` close this server. */
  adopt(server: Server): void {
    this.#drain.adopt(server);
  }

  /** Like `adopt`, for a server that also accepts WebSockets. Those end later, with the node. */
  adoptPublic(server: Server): void {
    this.#drain.adopt(server);
    server.on('upgrade', ({ socket }: IncomingMessage) => this.#drain.release(socket));
  }

  /** Answers a request to the address of the setting `http`. */
  answerPrivate(incoming: IncomingMessage, response: ServerResponse): void {
    this.#serve(new NodeRequest(incoming, response, '', this.#config.httpApi === 'local'));
  }

  /** Answers a request to a listener for pages, where each needs a token. */
  answerPublic(incoming: IncomingMessage, response: ServerResponse, basePath: string): void {
    this.#serve(new NodeRequest(incoming, response, basePath, false));
  }

  metrics(): readonly MetricFamily[] {
    return this.#metrics.families(this.#drain.running);
  }

  /** Finishes the running requests. Call it while the node still works. */
  async stop(): Promise<void> {
    const requests = await this.#drain.drain(this.#config.stopGraceMs);
    if (requests > 0) this.#logger.warn('http.cut_off', { requests });
  }

  #serve(request: NodeRequest): void {
    this.#drain
      .run(request, async () => request.send(await (this.#api?.answer(request) ?? this.#firstAnswer(request))))
      .catch((error: unknown) => {
        this.#logger.error('http.failed', failureOf(error, request.routeId ?? OTHER_ROUTE));
        request.response.destroy();
      });
  }

  async #firstAnswer(request: NodeRequest): Promise<Reply> {
    const begunAt = systemRuntime.now();
    try {
      return await (await this.#connect()).answer(request);
    } catch (error) {
      const reply = errorReply(error, request.header('idempotency-key') !== undefined);
      if (reply.status === 500) this.#logger.error('http.failed', failureOf(error, OTHER_ROUTE));
      this.#metrics.answered(OTHER_ROUTE, reply.status, systemRuntime.now() - begunAt);
      return forEventSource(request, reply);
    }
  }

  async #connect(): Promise<Api> {
    const deadline = { ms: START_MS, expired: () => notReady('the server is starting') };
    const open = await withDeadline(systemRuntime, deadline, () => this.#opened);
    const client = await open.gateway.client();
    return (this.#api ??= new Api(client, {
      access: internalsOf(open.endpoint).access,
      databases: open.files.databases.size === 0 ? undefined : servedDatabases(client, open.files, this.#logger),
      allowedOrigins: this.#config.allowedOrigins,
      mayOmitKey: () => !open.node.mayUse(NO_KEY_LEVEL),
      answered: (route, status, ms) => this.#metrics.answered(route, status, ms),
      failed: (failure) => this.#logger.error('http.failed', failure),
    }));
  }
}
