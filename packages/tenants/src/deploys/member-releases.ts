import { list, nothing, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { peersOf, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { FeatureLevel } from '@flotilla/protocol/internal';
import type { DatabaseMember } from '../tenant-member.js';
import { DEPLOYED_RELEASE, type DeployedRelease, type Release } from './release.js';

/** The question has the ids of the migrations that the asker has. Their text is left out of the answer. */
const ASK_RELEASE: RequestKind<readonly string[], DeployedRelease | undefined> = {
  id: RequestId.TenantRelease,
  name: 'ask for the release of tenants',
  question: list(utf8()),
  answer: optional(DEPLOYED_RELEASE),
};

const ANNOUNCE_RELEASE: RequestKind<{ readonly member: number }, undefined> = {
  id: RequestId.TenantReleaseAccepted,
  name: 'announce a release of tenants',
  question: struct({ member: varint }),
  answer: nothing,
};

/** A member that has not passed its check, or that runs release 0.8, is asked again after this time (ms). */
const ASK_AGAIN_MS = 1_000;

interface Known {
  readonly hostEpoch: number | undefined;
  readonly release: DeployedRelease | undefined;
  readonly askedAt: number;
}

/** Knows the accepted releases of the other members. It asks each one once after its start. */
export class MemberReleases {
  readonly #member: DatabaseMember;
  readonly #own: Release;
  readonly #known = new Map<number, Known>();
  readonly #asking = new Set<number>();
  readonly #changed: () => void;

  /** @param accepted This member's release, once it has passed its check */
  constructor(member: DatabaseMember, own: Release, accepted: () => DeployedRelease | undefined, changed: () => void) {
    this.#member = member;
    this.#own = own;
    this.#changed = changed;
    const { database, requests } = member;
    requests.serve(database, ASK_RELEASE, async (ids, from) => {
      const [release, known] = [accepted(), new Set(ids)];
      const migrations = release?.migrations.map((each) => (known.has(each.id) ? { ...each, text: '' } : each)) ?? [];
      const level = peersOf(member.node)?.understoodLevelOf(from) ?? 0;
      const code = level >= FeatureLevel.codeDigests ? release?.code : undefined;
      return release && { ...release, migrations, code };
    });
    requests.serve(database, ANNOUNCE_RELEASE, (question) => this.#ask(question.member).then(() => undefined));
  }

  /** By member. */
  get all(): (readonly [member: number, release: DeployedRelease])[] {
    return [...this.#known].flatMap(([member, { release }]) => (release === undefined ? [] : [[member, release]]));
  }

  /** Forgets the members that have left or restarted, and asks those that it does not know. Never rejects. */
  async refresh(): Promise<void> {
    const { node, runtime } = this.#member;
    const peers = peersOf(node);
    for (const [member, { hostEpoch }] of this.#known) {
      if (hostEpoch === peers?.hostEpochOf(member)) continue;
      this.#known.delete(member);
      this.#changed();
    }
    const isDue = (member: number): boolean => {
      const { release, askedAt = -Infinity } = this.#known.get(member) ?? {};
      return release === undefined && askedAt + ASK_AGAIN_MS <= runtime.now() && !this.#asking.has(member);
    };
    await Promise.all((peers?.connected() ?? []).filter(isDue).map((member) => this.#ask(member)));
  }

  /** Resolves once the others that answer know this member's release. Never rejects. */
  async announce(): Promise<void> {
    const { node, database, requests } = this.#member;
    const peers = peersOf(node);
    if (peers === undefined) return;
    const question = { member: node.nodeId };
    await Promise.allSettled(
      peers
        .connected()
        .map((member) => requests.call({ member, database, timeoutMs: ASK_AGAIN_MS }, ANNOUNCE_RELEASE, question)),
    );
  }

  /** Never rejects. */
  async #ask(member: number): Promise<void> {
    const { node, runtime, database, requests } = this.#member;
    const hostEpoch = peersOf(node)?.hostEpochOf(member);
    const texts = new Map(this.#own.migrations.map(({ id, text }) => [id, text]));
    this.#asking.add(member);
    // A member that does not answer counts as one without a release, and is asked again.
    const answer = await requests.call({ member, database }, ASK_RELEASE, [...texts.keys()]).catch(() => undefined);
    this.#asking.delete(member);
    const known = this.#known.get(member);
    // A slower question may have reached it before its check had ended.
    if (known?.release !== undefined && known.hostEpoch === hostEpoch) return;
    const migrations =
      answer?.migrations.map((each) => ({ ...each, text: each.text || (texts.get(each.id) ?? '') })) ?? [];
    this.#known.set(member, { hostEpoch, release: answer && { ...answer, migrations }, askedAt: runtime.now() });
    this.#changed();
  }
}
