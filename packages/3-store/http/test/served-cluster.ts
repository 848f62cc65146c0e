import { createHash } from 'node:crypto';
import type { FlotillaClient } from '@flotilla/client';
import { DEFAULT_SUBJECT_LIMITS, type SubjectLimits, type VerifiedToken } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { vi } from 'vitest';
import { RealCluster } from '../../client/test/real-cluster.js';
import type { KvWorldOptions } from '../../kv/test/kv-world.js';
import { httpApi } from '../src/index.js';
import { Caller } from './caller.js';

export interface World {
  /** Two handlers, each on a client of its own. */
  readonly a: Caller;
  readonly b: Caller;
  readonly db: FlotillaClient;
  readonly cluster: RealCluster;
  readonly sleep: (ms: number) => Promise<void>;
}

/** Runs a test on three servers in virtual time. That would run on during Web Crypto's work, so none is used. */
export async function served(options: KvWorldOptions, body: (world: World) => Promise<void>): Promise<void> {
  using _digest = vi.spyOn(crypto.subtle, 'digest').mockImplementation(async (_name, bytes) => {
    return Uint8Array.from(
      createHash('sha256')
        .update(bytes as Uint8Array)
        .digest(),
    ).buffer;
  });
  const cluster = await RealCluster.start({ seed: 1, ...options });
  for (const { endpoint } of cluster.all) {
    const verify = async (text: string) => JSON.parse(text) as VerifiedToken;
    vi.spyOn(endpoint.access, 'tokens', 'get').mockReturnValue({ verify });
  }
  const [db, other] = [await cluster.connect(), await cluster.connect()];
  const callerOf = (client: FlotillaClient) => new Caller(httpApi(client, { auth: 'none' }));
  const runtime = cluster.virtual.createRuntime();
  await cluster.settle(body({ a: callerOf(db), b: callerOf(other), db, cluster, sleep: (ms) => delay(runtime, ms) }));
}

export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

/**
 * A token with all rights on keyspace 0, and on the keys of `shop` that begin with `own`. It is its claims, unsigned.
 */
function tokenOf(subject: string, limits: Partial<SubjectLimits> = {}): string {
  return JSON.stringify({
    subject,
    owner: digestOf(subject),
    keyId: '',
    issuedAtMs: 0,
    expiresAtMs: 1e13,
    grants: [
      { keyspace: 0, prefix: '', allow: ['read', 'write', 'lock'] },
      { keyspace: 'shop', prefix: 'own', allow: ['read', 'write', 'lock'] },
    ],
    limits: { ...DEFAULT_SUBJECT_LIMITS, ...limits },
  } satisfies VerifiedToken);
}

export function visiting(caller: Caller, subject: string, limits?: Partial<SubjectLimits>): Caller {
  return caller.with({ authorization: `Bearer ${tokenOf(subject, limits)}` });
}

export function keyed(caller: Caller, key: string | number): Caller {
  return caller.with({ 'idempotency-key': String(key) });
}
