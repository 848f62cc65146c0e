import { flag, struct, utf8, utf8Decode } from '@flotilla/bytes/internal';
import {
  type ClusterNode,
  type MemberServices,
  peersOf,
  RequestId,
  type RequestKind,
  servicesOf,
} from '@flotilla/cluster/internal';
import type { KvGroups } from '@flotilla/kv';
import {
  DIRECTORY_KEYSPACE,
  groupOfKeyspace,
  keyspacePrefix,
  ROLLOUT_KEY,
  type RolloutRecord,
} from '@flotilla/protocol/internal';
import type { Rollout } from './rollout.js';

interface Heard {
  /** As JSON. */
  readonly record: string;
  /** See `Rollout.isCurrent`. */
  readonly isCurrent: boolean;
}

interface ExchangeParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
}

const HEARD = /* @__PURE__ */ struct<Heard>({ record: /* @__PURE__ */ utf8(), isCurrent: flag });
const EXCHANGE: RequestKind<Heard, Heard> = /* @__PURE__ */ (() => ({
  id: RequestId.TenantRollout,
  name: 'exchange the state of a rollout',
  question: HEARD,
  answer: HEARD,
}))();
const ASK_MS = 1_000;
const STORED_KEY = /* @__PURE__ */ (() => keyspacePrefix(DIRECTORY_KEYSPACE) + ROLLOUT_KEY)();
const DIRECTORY_GROUP = /* @__PURE__ */ groupOfKeyspace(DIRECTORY_KEYSPACE) as number;

/**
 * Keeps a member's record of the rollout current. The members with a replica of the record's group read it from their
 * own stores, and tell the others. So a cluster without the record sends nothing for it.
 */
export class RolloutExchange {
  readonly #member: ExchangeParts;
  readonly #rollout: Rollout;
  /** By member: its process, and the version that it is known to have. */
  readonly #told = new Map<number, { readonly hostEpoch: number | undefined; readonly version: number }>();
  readonly #asking = new Set<number>();
  #storedVersion = 0;

  constructor(member: ExchangeParts, rollout: Rollout) {
    this.#member = member;
    this.#rollout = rollout;
    (servicesOf(member.node) as MemberServices).serveRequests(EXCHANGE, async (heard) => {
      rollout.adopt(heard.record, heard.isCurrent);
      return this.#heard;
    });
  }

  /** Call it once a second. Resolves once the connected members have the same record, or have not answered. */
  async keepUp(): Promise<void> {
    const { node, groups } = this.#member;
    const stored = groups.machine(DIRECTORY_GROUP)?.store.latest(STORED_KEY);
    if (stored !== undefined && stored.version !== this.#storedVersion) {
      this.#storedVersion = stored.version;
      this.#rollout.adopt(utf8Decode(stored.value), false);
    }
    const peers = peersOf(node);
    if (peers === undefined || (this.#rollout.isCurrent && this.#rollout.record.version === 0)) return;
    const isDue = (member: number): boolean => {
      const { hostEpoch, version = 0 } = this.#told.get(member) ?? {};
      const isTold =
        this.#rollout.isCurrent && hostEpoch === peers.hostEpochOf(member) && version >= this.#rollout.record.version;
      return !isTold && !this.#asking.has(member);
    };
    await Promise.allSettled(
      peers
        .connected()
        .filter(isDue)
        .map((member) => this.#exchangeWith(member)),
    );
  }

  get #heard(): Heard {
    return { record: JSON.stringify(this.#rollout.record), isCurrent: this.#rollout.isCurrent };
  }

  async #exchangeWith(member: number): Promise<void> {
    const peers = peersOf(this.#member.node);
    if (peers?.isReachable(member) !== true) return;
    const hostEpoch = peers.hostEpochOf(member);
    this.#asking.add(member);
    try {
      const heard = await peers.call(member, EXCHANGE, this.#heard, { timeoutMs: ASK_MS });
      this.#rollout.adopt(heard.record, heard.isCurrent);
      this.#told.set(member, { hostEpoch, version: (JSON.parse(heard.record) as RolloutRecord).version });
    } finally {
      this.#asking.delete(member);
    }
  }
}
