import { badArgument, check, checkOptionNames, FLAG, type Rules, WHOLE } from '@flotilla/errors/internal';
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import type { CallRunner, ScopedCall } from '../core/scope.js';
import { copiedBytesOf, KEY_CALL_RULES } from '../data/arguments.js';
import { checkCall, LEASE_CALL_RULES } from '../data/option-rules.js';
import type { CallOptions, KeyCallOptions } from '../data/requests.js';
import { leaseLost } from './held-lease.js';
import type { Grant, LeaseRequest } from './kept-leases.js';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './lease-api.js';
import type { LeaseCalls } from './lease-calls.js';

/** Time to live of leases if none is given, in ms. */
export const TTL_MS_DEFAULT = 10_000;

const RULES: Rules = /* @__PURE__ */ (() => ({
  ...KEY_CALL_RULES,
  ttlMs: {
    must: `be an integer from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX}`,
    holds: (value) =>
      Number.isSafeInteger(value) && (value as number) >= LEASE_TTL_MS_MIN && (value as number) <= LEASE_TTL_MS_MAX,
  },
  shared: FLAG,
}))();
const OPTION_NAMES = /* @__PURE__ */ (() => [...Object.keys(RULES), 'key', 'value'])();

/** `client.leases` */
export function leasesIn(core: CallRunner, calls: LeaseCalls): Leases {
  async function run<T>(id: number, call: ScopedCall<KeyCallOptions, T>): Promise<T> {
    check('lease', id, WHOLE);
    checkCall(call.options, LEASE_CALL_RULES);
    return core.run(call);
  }
  function keyspaceOf(id: number, { keyspace = 0 }: KeyCallOptions): number {
    if (calls.groupOf(keyspace, id) === undefined) throw badArgument('lease', 'be the id of a lease', id);
    return keyspace;
  }
  return {
    grant: (options = {}) =>
      runGrant(core, options, async ({ keyspace, key, ttlMs }, call) => {
        const id = calls.newId(keyspace, key);
        return { id, ttlMs: await calls.grant(keyspace, id, ttlMs, call) };
      }),
    keepAlive(id, options = {}) {
      const send = async (call: KeyCallOptions): Promise<number> =>
        (await calls.keepAlive(keyspaceOf(id, call), [id], call)).answer.ttlMs[0] ?? 0;
      return run(id, { name: 'keeping a lease alive', options, send, ifMissing: () => 0 });
    },
    revoke(id, options = {}) {
      const send = (call: KeyCallOptions): Promise<void> => calls.revoke(call.keyspace ?? 0, id, call);
      const ifMissing = (): void => {
        throw leaseLost(id, 'its keyspace was dropped, or never existed');
      };
      return run(id, { name: 'revoking a lease', options, send, ifMissing });
    },
    async get(id, options = {}) {
      const send = (call: KeyCallOptions): Promise<readonly LeaseInfo[]> => calls.list(keyspaceOf(id, call), id, call);
      return (await run(id, { name: 'reading a lease', options, send, ifMissing: () => [] }))[0];
    },
    list(options = {}) {
      const send = (call: KeyCallOptions): Promise<readonly LeaseInfo[]> => calls.list(call.keyspace ?? 0, 0, call);
      return run(0, { name: 'listing leases', options, send, ifMissing: () => [] });
    },
  };
}

/** Grants a lease that the client keeps alive. */
export function keptLease(core: CallRunner, { long, kept }: Coordination, options: LeaseOptions): Promise<Lease> {
  return runGrant(core, options, async (request, scoped) => {
    const granted = await long.withinTimeout('granting a lease', scoped, (call) =>
      kept.grant(request, call, (grant) => ({ compares: [], success: [grant], failure: [] })),
    );
    return (granted as Grant).lease;
  });
}

async function runGrant<T>(
  core: CallRunner,
  options: LeaseOptions,
  grant: (request: LeaseRequest, call: CallOptions) => Promise<T>,
): Promise<T> {
  checkLeaseOptions('a lease', options, 'key');
  if ((core.scope.keyspace ?? options.keyspace ?? 0) === 0 && options.key === undefined) {
    throw badArgument('key', 'be given in keyspace 0, where a lease belongs to keys of one hash tag', options.key);
  }
  const request = { ttlMs: options.ttlMs ?? TTL_MS_DEFAULT, key: copiedBytesOf(options.key ?? '', 'key') };
  const send = (scoped: KeyCallOptions): Promise<T> => grant({ ...request, keyspace: scoped.keyspace ?? 0 }, scoped);
  return core.run({ name: 'granting a lease', options, send });
}

/** A misspelt `ttlMs` must not silently become the default. An option of another of these calls gets a warning. */
export function checkLeaseOptions(call: string, options: unknown, ...ownNames: readonly string[]): void {
  checkOptionNames(options, OPTION_NAMES);
  checkCall(options, { call, rules: RULES, names: [...Object.keys(KEY_CALL_RULES), 'ttlMs', ...ownNames] });
}
