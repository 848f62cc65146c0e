import { fromBase64, utf8Encode } from '@flotilla/bytes/internal';
import { shown } from '@flotilla/errors/internal';
import { KEY_BYTES_MAX, KEY_TTL_MS_MAX, VALUE_BYTES_MAX } from '@flotilla/protocol/internal';
import type { KeyValuePair } from '../data/key-value-pair.js';
import { badLine, type FoundObject, type InputPosition } from './object-splitter.js';

/** What a line says about a key. */
export interface Entry extends InputPosition {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** In ms since 1970. */
  readonly expiresAt: number | undefined;
  /** The name of its keyspace, if the line has one. */
  readonly keyspace: string | undefined;
  readonly hasLease: boolean;
  /** It is a pair of etcd whose value is empty, or was not asked for. */
  readonly lacksValue?: true;
}

/** The line of a pair, with its line break. @param expiresAt In ms since 1970 */
export function lineOf(pair: KeyValuePair, keyspace: string | undefined, expiresAt: number | undefined): string {
  const { key, keyBase64, value, valueBase64 } = pair.toJSON();
  const time = expiresAt === undefined ? undefined : new Date(expiresAt);
  return `${JSON.stringify({ keyspace, key, keyBase64, value, valueBase64, expiresAt: time })}\n`;
}

type Fields = Readonly<Record<string, unknown>>;

const FIELDS = ['key', 'keyBase64', 'value', 'valueBase64', 'expiresAt', 'ttlMs', 'keyspace'];
/** These come with the pairs that the command line and etcd print. An import cannot set revisions. */
const PRINTED_FIELDS = ['lease', 'version', 'createRevision', 'modRevision', 'create_revision', 'mod_revision'];
const KNOWN_FIELDS: ReadonlySet<string> = /* @__PURE__ */ (() => new Set([...FIELDS, ...PRINTED_FIELDS]))();
const CONSUL_ADVICE = "The values of a Consul export are base64: convert it with jq '.[] | {key, valueBase64: .value}'";
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|([+-]\d\d)(?::?(\d\d))?)$/;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

/**
 * Reads an object of Flotilla's lines or of etcd's output. Undefined for the object around etcd's pairs.
 *
 * @param now The time from which `ttlMs` counts, in ms since 1970
 * @throws {FlotillaError} InvalidArgument
 */
export function entryOf(found: FoundObject, now: number): Entry | undefined {
  const fields = parse(found);
  if (isEtcdAnswer(fields)) return undefined;
  // Its keys would be taken for base64.
  if (found.isInKvs && typeof fields['modRevision'] === 'number') {
    throw badLine(found, 'this is a page of a range, which may lack keys, values and expiries. Use flotilla kv export');
  }
  if ('flags' in fields) throw badLine(found, `unknown field "flags". ${CONSUL_ADVICE}`);
  const unknown = Object.keys(fields).find((name) => !KNOWN_FIELDS.has(name));
  if (unknown !== undefined)
    throw badLine(found, `unknown field ${shown(unknown)}. The fields are ${FIELDS.join(', ')}`);
  const isEtcd = found.isInKvs || 'mod_revision' in fields;
  // etcd leaves out an empty value.
  const { key: etcdKey, value: etcdValue = '' } = fields;
  const key = isEtcd ? base64Field(found, 'key', etcdKey) : bytesOfField(found, fields, 'key');
  const value = isEtcd ? base64Field(found, 'value', etcdValue) : bytesOfField(found, fields, 'value');
  if (key.length === 0) throw badLine(found, 'the key is empty');
  checkSize(found, 'key', key, KEY_BYTES_MAX);
  checkSize(found, 'value', value, VALUE_BYTES_MAX);
  const keyspace = fields['keyspace'] ?? undefined;
  if (keyspace !== undefined && typeof keyspace !== 'string') {
    throw badLine(found, `"keyspace" must be a name, got ${shown(keyspace)}`);
  }
  // etcd's gateway writes numbers as strings.
  const lease = fields['lease'] ?? 0;
  if ((typeof lease !== 'number' && typeof lease !== 'string') || Number.isNaN(Number(lease))) {
    throw badLine(found, `"lease" must be the id of a lease, got ${shown(lease)}`);
  }
  const { line, entry } = found;
  return {
    line,
    entry,
    key,
    value,
    keyspace,
    hasLease: Number(lease) !== 0,
    expiresAt: expiryOf(found, fields, now),
    ...(isEtcd && !('value' in fields) && { lacksValue: true }),
  };
}

function parse(found: FoundObject): Fields {
  try {
    return JSON.parse(found.text) as Fields;
  } catch (error) {
    // The parser counts lines from the start of the object.
    throw badLine(found, `invalid JSON: ${(error as Error).message.replace(/ \(line \d+ column \d+\)/, '')}`);
  }
}

/** `kvs` is absent if etcd has no keys. */
function isEtcdAnswer({ key, keyBase64, header, kvs }: Fields): boolean {
  if (key !== undefined || keyBase64 !== undefined) return false;
  return kvs === undefined ? (header as Fields | undefined)?.['revision'] !== undefined : Array.isArray(kvs);
}

function bytesOfField(found: FoundObject, fields: Fields, name: 'key' | 'value'): Uint8Array {
  const [given, base64] = [fields[name], fields[`${name}Base64`]];
  if (given === undefined && base64 === undefined) throw badLine(found, `"${name}" is missing`);
  if (given === undefined) return base64Field(found, `${name}Base64`, base64);
  if (base64 !== undefined) throw badLine(found, `give "${name}" or "${name}Base64", not both`);
  if (name === 'key' && typeof given !== 'string' && typeof given !== 'number') {
    throw badLine(found, `"key" must be a string, got ${shown(given)}`);
  }
  const text = typeof given === 'string' ? given : sourceOf(found.text, name);
  if (!text.isWellFormed()) throw badLine(found, `"${name}" has half of a surrogate pair, which is not text`);
  return utf8Encode(text);
}

/** A field of a valid object as it is written, without white space. Parsing would round its numbers. */
function sourceOf(object: string, name: string): string {
  const tokens = object.match(TOKEN) ?? [];
  let [source, depth, start] = ['', 0, 1];
  for (const [at, token] of tokens.entries()) {
    if (depth === 1 && (token === ',' || token === '}')) {
      if (JSON.parse(tokens[start] as string) === name) source = tokens.slice(start + 2, at).join('');
      start = at + 1;
    }
    if (token === '{' || token === '[') depth++;
    else if (token === '}' || token === ']') depth--;
  }
  return source;
}

function base64Field(place: InputPosition, name: string, text: unknown): Uint8Array {
  try {
    if (typeof text === 'string') return fromBase64(text);
  } catch {
    // Reported below.
  }
  throw badLine(place, `"${name}" must be base64, got ${shown(text)}`);
}

function checkSize(place: InputPosition, name: string, { length }: Uint8Array, most: number): void {
  if (length > most) throw badLine(place, `the ${name} has ${length} bytes, and the limit is ${most}`);
}

function expiryOf(place: InputPosition, fields: Fields, now: number): number | undefined {
  const [expiresAt, ttlMs] = [fields['expiresAt'] ?? undefined, fields['ttlMs'] ?? undefined];
  if (expiresAt === undefined && ttlMs === undefined) return undefined;
  if (expiresAt !== undefined && ttlMs !== undefined) throw badLine(place, 'give "expiresAt" or "ttlMs", not both');
  if (ttlMs !== undefined && !(Number.isSafeInteger(ttlMs) && (ttlMs as number) >= 0)) {
    throw badLine(place, `"ttlMs" must be an integer ≥ 0, got ${shown(ttlMs)}`);
  }
  const time = ttlMs === undefined ? timeOf(place, expiresAt) : now + (ttlMs as number);
  if (time - now > KEY_TTL_MS_MAX)
    throw badLine(place, 'the expiry is more than 10 years away. Leave it out for never');
  return time;
}

function timeOf(place: InputPosition, text: unknown): number {
  const [, day, clock, hours = '+00', minutes = '00'] = (typeof text === 'string' ? TIME.exec(text) : null) ?? [];
  const time = day === undefined ? Number.NaN : Date.parse(`${day}T${clock}${hours}:${minutes}`);
  // `Date` takes 30 February for a day in March.
  if (!Number.isNaN(time) && new Date(`${day}`).toISOString().startsWith(`${day}`)) return time;
  throw badLine(place, `"expiresAt" must be a time with a zone, such as "2030-01-31T12:00:00Z", got ${shown(text)}`);
}
