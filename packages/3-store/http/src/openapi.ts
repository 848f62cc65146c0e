import { toJsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import { IDEMPOTENCY_KEY } from './idempotent-request.js';
import { BYTES, type Route } from './route.js';
import { JSON_ARGUMENTS } from './routes/fields.js';

const ERROR = v.object({
  error: v.object({
    code: v.string(),
    message: v.string(),
    outcome: v.pipe(v.picklist(['definite', 'unknown']), v.description('unknown: a write may have been applied.')),
    details: v.record(v.string(), v.unknown()),
  }),
});

/** It has no type: generators of clients apply this schema to the whole text, and validators to each parsed event. */
const EVENTS = {
  description:
    'Server-sent events. Their data is JSON: a pair for put and delete, the answer of a query for result, an Error for error.',
};

const ERRORS = {
  400: 'The request does not match this document.',
  401: 'The token is missing, invalid, expired or revoked.',
  403: 'The token or the origin does not allow this.',
  404: 'The key does not exist.',
  408: 'The body came too slowly.',
  409: 'The lock is held by another or was lost, or the request conflicts with another.',
  410: 'The history was compacted, or the keyspace was dropped.',
  412: 'If-Match or If-None-Match does not hold.',
  413: 'A key, a value or the body is too large.',
  422: 'The request is well-formed, but cannot be carried out.',
  429: 'A limit is reached. See Retry-After.',
  500: 'A bug.',
  503: 'The cluster cannot answer now.',
  504: 'The cluster did not answer in time.',
  507: 'The cluster is full.',
};

const RAW = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };

/** The OpenAPI document of these routes. */
export function openApiDocument(routes: readonly Route[], basePath: string, needsToken: boolean): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    const { path, rest, method } = route;
    (paths[rest === undefined ? path : `${path}/{${rest}}`] ??= {})[method.toLowerCase()] = operationOf(route, rest);
  }
  const errors = Object.entries(ERRORS).map(([status, description]) => [
    status,
    { description, content: { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } } },
  ]);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Flotilla',
      version: '1',
      description:
        'URLs drop the path segments . and .., so a key or name may also be given in the query: /v1/kv?key=..',
    },
    // Two slashes at the start would name another host.
    servers: [{ url: basePath.replace(/^[/\\]*/, '/') }],
    security: needsToken ? [{ token: [] }] : [],
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' } },
      schemas: { Error: schemaOf(ERROR) },
      responses: Object.fromEntries(errors) as object,
    },
  };
}

function operationOf({ id, method, summary, input, headers, body, answer, writes }: Route, inPath?: string): object {
  const inUrl = Object.entries(input.entries).map(([name, schema]) =>
    parameterOf(name, name === inPath ? 'path' : 'query', schema, schema.type !== 'optional'),
  );
  const inHeaders = Object.entries({ ...headers, ...(writes && { 'idempotency-key': IDEMPOTENCY_KEY }) }).map(
    ([name, schema]) => parameterOf(name, 'header', schema, false),
  );
  const hasTags = headers?.['if-match'] !== undefined;
  const etag = { etag: { description: 'The revision of the last write.', required: true, schema: { type: 'string' } } };
  return {
    operationId: id,
    summary,
    parameters: [...inUrl, ...inHeaders],
    ...(body && { requestBody: { required: body !== BYTES, content: contentOf(body) } }),
    responses: {
      200: {
        description: 'Done.',
        content: contentOf(answer),
        ...(hasTags && method !== 'DELETE' && { headers: etag }),
      },
      ...(hasTags && method === 'GET' && { 304: { description: 'The key still has this ETag.' } }),
      ...Object.fromEntries(
        Object.keys(ERRORS).map((status) => [status, { $ref: `#/components/responses/${status}` }]),
      ),
    },
  };
}

function parameterOf(name: string, place: string, given: v.GenericSchema, required: boolean): object {
  const { description, ...schema } = schemaOf(given);
  const form = given === JSON_ARGUMENTS ? { content: contentOf(v.array(v.unknown())) } : { schema };
  return { name, in: place, required, description, ...form };
}

function contentOf(schema: Route['answer']): object {
  if (schema === 'events') return { 'text/event-stream': { schema: EVENTS } };
  return schema === BYTES ? RAW : { 'application/json': { schema: schemaOf(schema) } };
}

function schemaOf(schema: v.GenericSchema): Record<string, unknown> {
  const { $schema: _, ...json } = toJsonSchema(schema, { target: 'draft-2020-12' });
  return json;
}
