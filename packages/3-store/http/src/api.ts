import { type FlotillaClient, inScope, type Lock, type SessionClaim } from '@flotilla/client/internal';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { IdempotencyKeys } from '@flotilla/idempotency/internal';
import type { EndpointAccess } from '@flotilla/kv/internal/endpoint';
import { VALUE_BYTES_MAX } from '@flotilla/protocol';
import { originMatcher } from '@flotilla/transport/internal/multiplex';
import { forEventSource } from './event-source.js';
import { type ApiRequest, jsonReply, type Reply, reply } from './exchange.js';
import { type Failure, failureOf, OTHER_ROUTE } from './failures.js';
import { IDEMPOTENCY_KEY, IdempotentRequest } from './idempotent-request.js';
import { openApiDocument } from './openapi.js';
import { badRequest, errorReply, Refusal } from './refusals.js';
import { bodyOf, BYTES, checked, checkHeaders, checkInstance, inputOf, type Route } from './route.js';
import { lockOf, placeOfLock } from './routes/lock-routes.js';
import { ROUTES } from './routes/routes.js';
import { DOCUMENT_PATH, PATHS, routesAt } from './routing.js';
import type { ServedDatabases } from './served-tenants.js';
import { keyOf } from './url-text.js';
import { Visitor, Visitors } from './visitors.js';

/** Holds the largest transaction in base64. */
const JSON_BYTES_MAX = 3_145_728;
const NO_BYTES = new Uint8Array(0);
const CORS_REQUEST_HEADERS = [
  'authorization',
  'content-type',
  'idempotency-key',
  'if-match',
  'if-none-match',
  'last-event-id',
];
const HEADER_NAMES = /[\w!#$%&'*+.^`|~-]+/g;

/** The parameters that mean the same in every route. */
interface CommonInput {
  readonly key?: string;
  readonly keyspace?: string;
  readonly lock?: string;
}

/** What is known so far of earlier requests with the same `Idempotency-Key`. */
interface Earlier {
  mayBeApplied: boolean;
}

export interface ApiOptions {
  readonly access: EndpointAccess;
  readonly allowedOrigins: readonly string[];
  readonly databases?: ServedDatabases | undefined;
  /** True while the cluster may have servers of release 0.11, which refuse `noKey`. */
  readonly mayOmitKey?: () => boolean;
  /** Called for each answer, with the `operationId` of its route. */
  readonly answered?: (route: string, status: number, ms: number) => void;
  /** Called for each answer with the status 500. */
  readonly failed: (failure: Failure) => void;
}

/** Checks requests, in the order origin, route, token, parameters, body, and runs their routes. */
export class Api {
  readonly #visitors: Visitors;
  readonly #keys: IdempotencyKeys;
  readonly #isAllowedOrigin: (origin: string) => boolean;
  readonly #mayOmitKey: ApiOptions['mayOmitKey'];
  readonly #answered: ApiOptions['answered'];
  readonly #failed: ApiOptions['failed'];
  readonly #databases: ServedDatabases | undefined;

  /** @throws {FlotillaError} InvalidArgument, InvalidConfig */
  constructor(client: FlotillaClient, { access, allowedOrigins, answered, failed, databases, mayOmitKey }: ApiOptions) {
    this.#mayOmitKey = mayOmitKey;
    this.#databases = databases;
    this.#visitors = new Visitors(client, access);
    this.#keys = new IdempotencyKeys(client, access.runtime);
    this.#isAllowedOrigin = originMatcher(allowedOrigins);
    this.#answered = answered;
    this.#failed = failed;
  }

  /** Never rejects. The answer to `HEAD` has the body of `GET`, which the caller drops. */
  async answer(request: ApiRequest): Promise<Reply> {
    const { runtime } = this.#visitors;
    const begunAt = runtime.now();
    const origin = request.header('origin');
    const isAllowed = origin === undefined || this.#isAllowedOrigin(origin) || this.#isConsole(request, origin);
    let visitor: Visitor | undefined;
    let leave: (() => void) | undefined;
    const earlier: Earlier = { mayBeApplied: false };
    let routeId = OTHER_ROUTE;
    let answer: Reply;
    try {
      if (!isAllowed) throw foreignOrigin(origin);
      const { target } = request;
      const queryAt = target.includes('?') ? target.indexOf('?') : target.length;
      const path = target.slice(0, queryAt);
      const route = this.#routeOf(request, path);
      if ('run' in route) {
        routeId = route.id;
        earlier.mayBeApplied = idempotencyKeyOf(route, request) !== undefined;
        visitor = await this.#visitors.of(request);
        leave = visitor.gate?.open('requestsInFlight');
        const input = inputOf(route, path.slice(route.path.length + 1), target.slice(queryAt + 1));
        answer = await this.#serve(route, request, visitor, input, earlier);
      } else answer = await route;
    } catch (error) {
      this.#visitors.access.refused(error, request.address, visitor?.token?.subject);
      answer = errorReply(error, earlier.mayBeApplied);
      // These are the statuses after which the sender tries again.
      if (answer.status >= 429 && isFlotillaError(error)) visitor?.gate?.refund(visitor.gate.lastCharge, error);
      if (answer.status === 500) this.#failed(failureOf(error, routeId));
    }
    leave?.();
    this.#answered?.(routeId, answer.status, runtime.now() - begunAt);
    answer = forEventSource(request, answer);
    if (origin !== undefined && isAllowed) {
      answer.headers['access-control-allow-origin'] = origin;
      answer.headers['access-control-expose-headers'] = 'etag, flotilla-ttl-ms, retry-after';
      answer.headers['vary'] = 'origin';
    }
    return answer;
  }

  /** The console writes only to tenants. A browser names the origin of a write even to the page's own server. */
  #isConsole(request: ApiRequest, origin: string): boolean {
    return (
      this.#databases !== undefined &&
      /^\/v1\/tenant(\?|$)/.test(request.target) &&
      origin.replace(/^https?:\/\//, '') === request.header('host')
    );
  }

  /** The route of a request, or an answer that needs no token. */
  #routeOf(request: ApiRequest, path: string): Route | Reply | Promise<Reply> {
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    if (path === DOCUMENT_PATH) return method === 'GET' ? this.#document(request) : otherMethod(request, ['GET']);
    const routes = routesAt(path);
    if (routes === undefined) throw new Refusal(404, 'NotFound', `no such route; there are ${PATHS.join(', ')}`);
    const methods = (): string[] => routes.map((route) => route.method);
    return routes.find((route) => route.method === method) ?? otherMethod(request, methods());
  }

  #document(request: ApiRequest): Reply {
    return jsonReply(openApiDocument(ROUTES, request.basePath, !request.isTrusted()));
  }

  async #serve(
    route: Route,
    request: ApiRequest,
    visitor: Visitor,
    input: CommonInput,
    earlier: Earlier,
  ): Promise<Reply> {
    checkHeaders(route, request);
    const bytes = route.method === 'GET' ? NO_BYTES : await bodyBytes(route, request, visitor);
    const body = bodyOf(route, bytes);
    checkInstance(route, input, body, this.#mayOmitKey);
    const key = idempotencyKeyOf(route, request);
    const usesLocks = input.lock !== undefined || route.usesLocks === true;
    const { client } = this.#visitors;
    const keyspace = keyspaceOf(input);
    const runAs = (sender: Visitor, lock?: Lock): Promise<Reply> =>
      route.run({
        request,
        visitor: sender,
        input,
        body,
        lock,
        databases: this.#databases,
        db: inScope(sender.client, { keyspace, guard: lock }),
      });
    if (key === undefined && !usesLocks) return runAs(visitor);
    const run = async (claim?: SessionClaim): Promise<Reply> => {
      const own = new Visitor(client, visitor.runtime, visitor.gate, claim);
      try {
        return await runAs(own, input.lock === undefined ? undefined : await lockOf(own, input.lock));
      } finally {
        void own.close();
      }
    };
    if (key === undefined) return run();
    checked(IDEMPOTENCY_KEY, key, 'the header idempotency-key');
    const { gate } = visitor;
    gate?.chargeRead();
    const home = await this.#homeOf(route, visitor, input, body);
    const once = await IdempotentRequest.of(
      { keys: this.#keys, gate, home, call: route.digestOfCall?.(body) },
      request,
      bytes,
    );
    try {
      if (route.writes === 'once') return await once.runOnce(run, usesLocks);
      return await once.runSteps(run, (first) => route.confirm?.(visitor, first, request));
    } finally {
      earlier.mayBeApplied = once.mayBeApplied;
    }
  }

  /** The group for the record of an `Idempotency-Key`: one that the request needs anyway. */
  async #homeOf(route: Route, visitor: Visitor, input: CommonInput, body: unknown): Promise<number> {
    if (route.rest === 'lock') return this.#keys.homes.ofKeys(...placeOfLock(visitor, input.lock as string));
    const db = visitor.core.with({ keyspace: keyspaceOf(input) });
    return this.#keys.homes.ofWrite(db, route.keys?.(input, body) ?? keyOf(input.key as string));
  }
}

function idempotencyKeyOf({ writes }: Route, request: ApiRequest): string | undefined {
  return writes === undefined ? undefined : request.header('idempotency-key');
}

/** A body is not buffered if the token could not write it, even in base64. */
function bodyBytes(route: Route, request: ApiRequest, { token }: Visitor): Promise<Uint8Array> {
  if ((request.header('content-encoding') ?? 'identity') !== 'identity') {
    throw badRequest('the body must not be compressed: leave out Content-Encoding');
  }
  if (request.header('content-range') !== undefined) {
    throw badRequest('a value is written whole: leave out Content-Range');
  }
  if (route.takesFile === true) return Promise.resolve(NO_BYTES);
  const bytesMax = route.body === BYTES ? VALUE_BYTES_MAX : JSON_BYTES_MAX;
  return request.body(Math.min(bytesMax, 4_096 + 2 * (token?.limits.writeBytes ?? Infinity)));
}

function keyspaceOf({ keyspace }: CommonInput): string | number | undefined {
  return keyspace !== undefined && /^\d+$/.test(keyspace) ? Number(keyspace) : keyspace;
}

/** Answers the preflight of a browser, and refuses every other method. */
function otherMethod(request: ApiRequest, methods: readonly string[]): Reply {
  const allow = [...methods, ...(methods.includes('GET') ? ['HEAD'] : []), 'OPTIONS'].join(', ');
  const answer =
    request.method === 'OPTIONS'
      ? reply(204, 'text/plain', undefined)
      : errorReply(new Refusal(405, 'MethodNotAllowed', `this route takes ${allow}`));
  answer.headers['allow'] = answer.headers['access-control-allow-methods'] = allow;
  // Libraries for tracing add headers of their own. The origin is allowed, and unknown headers have no effect.
  const asked = request.header('access-control-request-headers')?.match(HEADER_NAMES) ?? [];
  answer.headers['access-control-allow-headers'] = [...new Set([...CORS_REQUEST_HEADERS, ...asked])].join(', ');
  answer.headers['access-control-max-age'] = '600';
  return answer;
}

function foreignOrigin(origin: string): FlotillaError {
  const action = `call from the origin ${JSON.stringify(origin.slice(0, 200))}`;
  const message = `no page may ${action}: add it to allowedOrigins (--allowed-origins); nothing was done`;
  return new FlotillaError('PermissionDenied', { message, details: { action } });
}
