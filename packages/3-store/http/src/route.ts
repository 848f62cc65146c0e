import { type KeySelector, type Keyspace, type Lock, roundedNumbersIn } from '@flotilla/client/internal';
import { shown } from '@flotilla/errors/internal';
import type { ApiRequest, Reply } from './exchange.js';
import { badRequest, unprocessable } from './refusals.js';
import type { ServedDatabases } from './served-tenants.js';
import { decodeUrlText, queryPairs } from './url-text.js';
import type { Visitor } from './visitors.js';
import * as v from 'valibot';

export type Fields = v.GenericSchema<object> & { readonly entries: v.ObjectEntries };

/** A request that has passed the checks of its route. */
export interface Call<Input = unknown, Body = unknown> {
  readonly request: ApiRequest;
  readonly visitor: Visitor;
  /** The parameters of path and query. */
  readonly input: Input;
  readonly body: Body;
  /** The keyspace that the request names, with the rights of the visitor. */
  readonly db: Omit<Keyspace, 'admin'>;
  /** The lock that the request names. Every write of `db` depends on it. */
  readonly lock: Lock | undefined;
  /** Undefined unless the server is a member with databases. */
  readonly databases: ServedDatabases | undefined;
}

/** One operation. The checks of a request and the OpenAPI document both follow from it. */
export interface Route<Input extends Fields = Fields, Body extends v.GenericSchema = v.GenericSchema> {
  readonly id: string;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  /** The parameter that the rest of the path gives, unless the query does. */
  readonly rest?: 'key' | 'name' | 'lock';
  readonly summary: string;
  readonly input: Input;
  /** By their names in lower case. */
  readonly headers?: v.ObjectEntries;
  /** `BYTES`, or the schema of JSON. */
  readonly body?: Body;
  /** It reads its body itself, with `chunks`. */
  readonly takesFile?: true;
  readonly answer: v.GenericSchema | 'events';
  /** It takes an `Idempotency-Key`, and is one command or several. */
  readonly writes?: 'once' | 'in steps';
  /** It takes, renews or releases a lock. */
  readonly usesLocks?: true;
  /** For a write: keys of the group in which it is applied. Default: those of the parameter `key`. */
  keys?(input: v.InferOutput<Input>, body: v.InferOutput<Body>): KeySelector;
  /** For the command of a typed machine: see `KeyRecord.call`. */
  digestOfCall?(body: v.InferOutput<Body>): string;
  /** Runs before a repeat gets the first answer. Rejects with a Refusal if that answer is no longer true. */
  confirm?(visitor: Visitor, first: Reply, repeat: ApiRequest): Promise<void>;
  run(call: Call<v.InferOutput<Input>, v.InferOutput<Body>>): Promise<Reply>;
}

/** A body that is taken as it is. */
export const BYTES: v.GenericSchema<Uint8Array> = v.instance(Uint8Array);

/** Infers the types of a route's call. */
export function route<Input extends Fields, Body extends v.GenericSchema>(definition: Route<Input, Body>): Route {
  return definition;
}

/** Reads and checks the parameters in path and query. @throws {Refusal} */
export function inputOf({ input, rest }: Route, restOfPath: string, query: string): object {
  const given: Record<string, unknown> = {};
  if (rest !== undefined && restOfPath !== '') given[rest] = decodeUrlText(restOfPath);
  for (const [name, text] of query === '' ? [] : queryPairs(query)) {
    if (!Object.hasOwn(input.entries, name)) {
      throw badRequest(
        `unknown parameter ${JSON.stringify(name)}; there are ${Object.keys(input.entries).join(', ') || 'none'}`,
      );
    }
    if (name in given) throw badRequest(`the parameter ${name} is given twice`);
    given[name] = typed(input.entries[name] as v.GenericSchema, text);
  }
  return checked(input, given, 'the URL');
}

/** A query has only text. */
function typed(schema: v.GenericSchema, text: string): unknown {
  const { type } = 'wrapped' in schema ? (schema.wrapped as v.GenericSchema) : schema;
  if (type === 'number' && /^-?\d+$/.test(text)) return Number(text);
  // Python writes True and False.
  return type === 'boolean' && /^([Tt]rue|[Ff]alse)$/.test(text) ? text.toLowerCase() === 'true' : text;
}

/**
 * Refuses a request that does not say which instance it means. `JSON.stringify` leaves out a key that is undefined.
 *
 * @param mayOmitKey See `ApiOptions`
 * @throws {Refusal}
 */
export function checkInstance(route: Route, input: object, body: unknown, mayOmitKey?: () => boolean): void {
  const isInBody = (route.body as { readonly entries?: v.ObjectEntries } | undefined)?.entries?.['noKey'] !== undefined;
  if (!isInBody && route.input.entries['noKey'] === undefined) return;
  const { key, noKey } = (isInBody ? body : input) as { readonly key?: string; readonly noKey?: boolean };
  if (key !== undefined && noKey === true) throw unprocessable('give either key or noKey, not both');
  if (key === undefined && noKey !== true && mayOmitKey?.() !== true)
    throw unprocessable('key is missing. If you mean the instance or the tenant without a key, set noKey to true');
}

/** @throws {Refusal} */
export function checkHeaders({ headers, method }: Route, request: ApiRequest): void {
  const hasCondition = (request.header('if-match') ?? request.header('if-none-match')) !== undefined;
  // To ignore a condition would write more than was meant.
  if (hasCondition && method !== 'GET' && headers?.['if-match'] === undefined) {
    throw badRequest('If-Match and If-None-Match work only on /v1/kv; a transaction takes any condition');
  }
  for (const name in headers) {
    const value = request.header(name);
    if (value !== undefined) checked(headers[name] as v.GenericSchema, value, `the header ${name}`);
  }
}

/** JSON is read whatever its content type, since `curl -d` calls it a form. @throws {Refusal} */
export function bodyOf({ body }: Route, bytes: Uint8Array): unknown {
  if (body === undefined && bytes.length > 0) throw badRequest('this request takes no body; parameters go in the URL');
  if (body === undefined || body === BYTES) return bytes;
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch (error) {
    throw badRequest(`the body must be JSON: ${(error as Error).message}`);
  }
  return jsonIn(body, text, 'the body');
}

/** @throws {Refusal} */
export function jsonIn<T>(schema: v.GenericSchema<T>, text: string, place: string): T {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    throw badRequest(`${place} must be JSON: ${(error as Error).message}`);
  }
  const fields = checked(schema, json, place);
  const [rounded] = roundedNumbersIn(text);
  if (rounded === undefined) return fields;
  const advice = 'A JSON number keeps 15 digits; add, min and max take a longer integer as a string';
  throw unprocessable(
    `the number ${shown(rounded)} would be rounded to ${Number(rounded)}; nothing was done. ${advice}`,
  );
}

export function checked<T>(schema: v.GenericSchema<T>, value: unknown, place: string): T {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const field = v.getDotPath(issue);
  if (field === null) throw badRequest(`${place}: ${issue.message}`);
  if (issue.expected === 'never') throw badRequest(`${place} has the unknown field ${JSON.stringify(field)}`);
  throw badRequest(issue.input === undefined ? `${place} lacks ${field}` : `${field} in ${place}: ${issue.message}`);
}
