import { fromBase64Url, toBase64Url, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Keyspace, Lock } from '@flotilla/client';
import { borrowLock, describeLock, handOverLock, holderOf, LockKeys } from '@flotilla/client/internal';
import { isFlotillaError } from '@flotilla/errors';
import { LEASE_TTL_MS_MIN } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { Refusal, unprocessable } from '../refusals.js';
import { type Call, type Route, route } from '../route.js';
import type { Visitor } from '../visitors.js';
import { described, flag, given, integer, KEYSPACE, LOCK_ID, NOT_EMPTY, optional } from './fields.js';

const WAIT_MS_MAX = 300_000;
/** A day. */
const TTL_MS_MAX = 86_400_000;

const NAME = described(NOT_EMPTY, 'The name of the lock. It may contain slashes.');
const FENCING_TOKEN = described(integer(0), 'The fencing token: higher than that of every earlier holder.');
const HELD = v.object({ lock: LOCK_ID, token: FENCING_TOKEN, ttlMs: integer(1) });

const acquire = route({
  id: 'lock',
  method: 'POST',
  path: '/v1/lock',
  rest: 'name',
  summary: 'Takes a lock. It is held until it is released, or is not renewed for ttlMs.',
  input: v.strictObject({
    name: NAME,
    keyspace: KEYSPACE,
    ttlMs: optional(integer(LEASE_TTL_MS_MIN, TTL_MS_MAX), 'Default: 10,000.'),
    waitMs: optional(integer(0, WAIT_MS_MAX), 'How long to wait in the queue (default 0).'),
    shared: flag('Takes a lock that many readers can hold together.'),
    value: optional(v.string(), 'Identifies the holder to others.'),
  }),
  answer: HELD,
  writes: 'in steps',
  usesLocks: true,
  keys: ({ name }) => new LockKeys('lock', name).prefix,
  // The caller counts the time of the lock from its repeat.
  async confirm(visitor, first) {
    const { lock: id } = JSON.parse(first.body as string) as v.InferOutput<typeof HELD>;
    await keepAlive({ visitor }, await stillHeld({ visitor, lock: await lockOf(visitor, id) }));
  },
  async run(call) {
    // Without a value, the lock would name this server as its holder.
    const { name, ttlMs, waitMs = 0, shared, value = '' } = call.input;
    const options = given({ ttlMs, shared, value });
    const free = await call.db.tryLock(name, options);
    const lock = free ?? (waitMs === 0 ? undefined : await waitFor(call, name, { ...options, timeoutMs: waitMs }));
    if (lock === undefined) throw new Refusal(409, 'LockHeld', `the lock ${JSON.stringify(name)} is held by another`);
    // A lock that waited was last renewed up to a third of its time ago.
    if (free === undefined) await keepAlive(call, lock);
    // Otherwise the lock would end with the client of this request.
    handOverLock(lock);
    return jsonReply(heldJson(lock));
  },
});

const contenders = route({
  id: 'contenders',
  method: 'GET',
  path: '/v1/lock',
  rest: 'name',
  summary: 'Reads who holds a lock and who waits, in order of arrival.',
  input: v.strictObject({ name: NAME, keyspace: KEYSPACE }),
  answer: v.object({
    contenders: v.array(v.object({ token: FENCING_TOKEN, value: v.string(), shared: v.boolean(), holds: v.boolean() })),
  }),
  async run({ db, input }) {
    const all = await db.contenders(input.name);
    return jsonReply({ contenders: all.map(({ token, value, shared, holds }) => ({ token, value, shared, holds })) });
  },
});

const renew = route({
  id: 'renew',
  method: 'POST',
  path: '/v1/renew',
  rest: 'lock',
  summary: 'Keeps a lock for another ttlMs, counted from when this request was sent.',
  input: v.strictObject({ lock: LOCK_ID }),
  answer: HELD,
  usesLocks: true,
  async run(call) {
    const lock = await stillHeld(call);
    await keepAlive(call, lock);
    return jsonReply(heldJson(lock));
  },
});

const release = route({
  id: 'release',
  method: 'POST',
  path: '/v1/release',
  rest: 'lock',
  summary: 'Passes a lock to the next waiter.',
  input: v.strictObject({ lock: LOCK_ID }),
  answer: v.object({ released: v.literal(true) }),
  writes: 'in steps',
  usesLocks: true,
  async run(call) {
    const { id, keyspace } = holderOf(await stillHeld(call)).lease;
    await call.db.leases.revoke(id, { keyspace });
    return jsonReply({ released: true });
  },
});

export const LOCK_ROUTES: readonly Route[] = [acquire, contenders, renew, release];

/** Undefined if the time is over. */
async function waitFor({ db, visitor, request }: Call, name: string, options: object): Promise<Lock | undefined> {
  const waiting = visitor.abortAtTokenEnd(request.signal);
  try {
    return await db.lock(name, { ...options, signal: waiting.signal });
  } catch (error) {
    // A timeout with a cause is an outage.
    if (isFlotillaError(error, 'Timeout') && error.cause === undefined) return undefined;
    throw isFlotillaError(waiting.signal.reason) ? waiting.signal.reason : error;
  } finally {
    waiting.abort();
  }
}

async function stillHeld(call: Pick<Call, 'visitor' | 'lock'>): Promise<Lock> {
  const lock = call.lock as Lock;
  const { keys, shared, lease, token } = holderOf(lock);
  const own = await call.visitor.client.get(keys.own(shared, lease.id), { keyspace: lease.keyspace, keysOnly: true });
  if (own?.createRevision !== token) throw notHeld(lock);
  return lock;
}

async function keepAlive({ visitor }: Pick<Call, 'visitor'>, lock: Lock): Promise<void> {
  const { id, keyspace } = holderOf(lock).lease;
  if ((await visitor.client.leases.keepAlive(id, { keyspace })) === 0) throw notHeld(lock);
}

function notHeld(lock: Lock): Refusal {
  return new Refusal(409, 'LeaseExpired', `the lock ${JSON.stringify(holderOf(lock).keys.name)} is no longer held`);
}

/** The id describes the lock whole, so that every server can use it. */
function heldJson(lock: Lock): object {
  const { token, lease } = holderOf(lock);
  return { lock: toBase64Url(utf8Encode(describeLock(lock))), token, ttlMs: lease.ttlMs };
}

/** The lock that an id stands for, as an option of this visitor's writes. Rejects with a Refusal. */
export async function lockOf({ client, token }: Visitor, id: string): Promise<Lock> {
  const lock = borrowed(client, id);
  const { id: lease, keyspace } = holderOf(lock).lease;
  // Anybody who can read the queue can make up the id, but only its subject sees the lease.
  if (token !== undefined && (await client.leases.get(lease, { keyspace })) === undefined) throw notHeld(lock);
  return lock;
}

/** Where the queue of a lock is. @throws {Refusal} */
export function placeOfLock({ client }: Visitor, id: string): readonly [keyspace: number, key: Uint8Array] {
  const { lease, keys } = holderOf(borrowed(client, id));
  return [lease.keyspace, keys.prefix];
}

function borrowed(client: Keyspace, id: string): Lock {
  try {
    const description = utf8Decode(fromBase64Url(id));
    const lock = borrowLock(client, description, 'lock');
    if (v.is(integer(LEASE_TTL_MS_MIN, TTL_MS_MAX), holderOf(lock).lease.ttlMs)) return lock;
  } catch {
    // Every flaw gets the same advice.
  }
  throw unprocessable('lock must be the field "lock" of the answer to POST /v1/lock/NAME');
}
