import { badArgument, check, checkOptionNames, FLAG, type Rules, WHOLE } from '@flotilla/errors/internal';
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@flotilla/kv/internal/protocol';
import type { Coordination } from '../coordination.js';
import { bytesOf, KEY_CALL_RULES } from '../data/arguments.js';
import { checkCall, LEASE_CALL_RULES } from '../data/option-rules.js';
import type { KeyCallOptions } from '../data/requests.js';
import type { Grant, LeaseRequest } from './kept-leases.js';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './lease-api.js';
import type { LeaseCalls } from './lease-calls.js';

/** Time to live of leases if none is given, in ms. */
export const TTL_MS_DEFAULT = 10_000;

const RULES: Rules = {
  ...KEY_CALL_RULES,
  ttlMs: {
    must: `be an integer from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX}`,
    holds: (value) =>
      Number.isSafeInteger(value) && (value as number) >= LEASE_TTL_MS_MIN && (value as number) <= LEASE_TTL_MS_MAX,
  },
  shared: FLAG,
};
const OPTION_NAMES = [...Object.keys(RULES), 'key', 'value'];

/** Validates the calls of `client.leases`. */
export class ClientLeases implements Leases {
  readonly #calls: LeaseCalls;

  constructor(calls: LeaseCalls) {
    this.#calls = calls;
  }

  async grant(options: LeaseOptions = {}): Promise<{ readonly id: number; readonly ttlMs: number }> {
    const { keyspace, key, ttlMs } = leaseRequestOf(options);
    const id = this.#calls.newId(keyspace, key);
    return { id, ttlMs: await this.#calls.grant(keyspace, id, ttlMs, options) };
  }

  async keepAlive(id: number, options: KeyCallOptions = {}): Promise<number> {
    this.#checkId(id, options);
    return (await this.#calls.keepAlive(options.keyspace ?? 0, [id], options)).answer.ttlMs[0] ?? 0;
  }

  async revoke(id: number, options: KeyCallOptions = {}): Promise<void> {
    check('lease', id, WHOLE);
    checkCall(options, LEASE_CALL_RULES);
    return this.#calls.revoke(options.keyspace ?? 0, id, options);
  }

  async get(id: number, options: KeyCallOptions = {}): Promise<LeaseInfo | undefined> {
    this.#checkId(id, options);
    const [info] = await this.#calls.list(options.keyspace ?? 0, id, options);
    return info;
  }

  async list(options: KeyCallOptions = {}): Promise<readonly LeaseInfo[]> {
    checkCall(options, LEASE_CALL_RULES);
    return this.#calls.list(options.keyspace ?? 0, 0, options);
  }

  #checkId(id: number, options: KeyCallOptions): void {
    checkCall(options, LEASE_CALL_RULES);
    check('lease', id, WHOLE);
    if (this.#calls.groupOf(options.keyspace ?? 0, id) === undefined)
      throw badArgument('lease', 'be the id of a lease', id);
  }
}

/** Grants a lease that the client keeps alive. */
export async function keptLease({ long, kept }: Coordination, options: LeaseOptions): Promise<Lease> {
  const request = leaseRequestOf(options);
  const granted = await long.withinTimeout('granting a lease', options, (call) =>
    kept.grant(request, call, (grant) => ({ compares: [], success: [grant], failure: [] })),
  );
  return (granted as Grant).lease;
}

function leaseRequestOf(options: LeaseOptions): LeaseRequest {
  checkLeaseOptions('a lease', options, 'key');
  const { keyspace = 0, ttlMs = TTL_MS_DEFAULT, key } = options;
  if (keyspace === 0 && key === undefined) {
    throw badArgument('key', 'be given in keyspace 0, where a lease belongs to keys of one hash tag', key);
  }
  return { keyspace, ttlMs, key: bytesOf(key ?? '', 'key').slice() };
}

/** A misspelt `ttlMs` must not silently become the default. An option of another of these calls gets a warning. */
export function checkLeaseOptions(call: string, options: unknown, ...ownNames: readonly string[]): void {
  checkOptionNames(options, OPTION_NAMES);
  checkCall(options, { call, rules: RULES, names: [...Object.keys(KEY_CALL_RULES), 'ttlMs', ...ownNames] });
}
