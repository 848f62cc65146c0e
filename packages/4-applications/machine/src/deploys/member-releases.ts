import { flag, list, nothing, optional, struct, trailing, utf8, varint } from '@flotilla/bytes/internal';
import { peersOf, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import type { DeployedMachine } from './deploy-member.js';
import { DEPLOYED_RELEASE, type DeployedRelease, type Release, type ReleaseFile } from './release.js';

/** A release with more files does not tell them. */
const FILES_MAX = 4_096;

/** What follows the release in an answer. */
interface Details extends Pick<Release, 'name' | 'files'> {
  readonly hasKeptName: boolean;
  /** The record of the rollout, as JSON. So no member learns of a held release before it learns of the hold. */
  readonly rollout: string;
}

interface Answer {
  readonly release: DeployedRelease;
  readonly details?: Details | undefined;
}

const DETAILS = /* @__PURE__ */ (() =>
  struct<Details>({
    name: optional(utf8()),
    files: optional(list(struct<ReleaseFile>({ path: utf8(), digest: varint }))),
    hasKeptName: flag,
    rollout: utf8(),
  }))();

/** The question has the ids of the migrations that the asker has. Their text is left out of the answer. */
const ASK_RELEASE: RequestKind<readonly string[], Answer | undefined> = /* @__PURE__ */ (() => ({
  id: RequestId.TenantRelease,
  name: 'ask for the release of a machine',
  question: list(utf8()),
  answer: optional(struct<Answer>({ release: DEPLOYED_RELEASE, details: trailing(DETAILS) })),
}))();

const ANNOUNCE_RELEASE: RequestKind<{ readonly member: number }, undefined> = /* @__PURE__ */ (() => ({
  id: RequestId.TenantReleaseAccepted,
  name: 'announce a release of a machine',
  question: struct({ member: varint }),
  answer: nothing,
}))();

/** A member that has not passed its check is asked again after this time (ms). */
const ASK_AGAIN_MS = 1_000;

/** How often a starting member looks at its links, and for how long at most (ms). */
const CONNECTING = { pollMs: 20, mostMs: 2_000 };

interface Known {
  readonly hostEpoch: number | undefined;
  readonly release: DeployedRelease | undefined;
  readonly askedAt: number;
}

/** Knows the accepted releases of the other members. It asks each one once after its start. */
export class MemberReleases {
  readonly #member: DeployedMachine;
  readonly #own: Release;
  readonly #known = new Map<number, Known>();
  readonly #asking = new Set<number>();
  readonly #changed: () => void;

  /** @param accepted This member's release, once it has passed its check */
  constructor(member: DeployedMachine, own: Release, accepted: () => DeployedRelease | undefined, changed: () => void) {
    this.#member = member;
    this.#own = own;
    this.#changed = changed;
    const { machine, requests } = member;
    requests.serve(machine, ASK_RELEASE, async (ids) => {
      const release = accepted();
      return release && this.#answerWith(release, new Set(ids));
    });
    requests.serve(machine, ANNOUNCE_RELEASE, (question) => this.#ask(question.member).then(() => undefined));
  }

  #answerWith(own: DeployedRelease, known: ReadonlySet<string>): Answer {
    const migrations = own.migrations.map((each) => (known.has(each.id) ? { ...each, text: '' } : each));
    const { name, files = [], hasKeptName = false } = own;
    const rollout = JSON.stringify(this.#member.rollout.record);
    return {
      // Further fields follow, so this one cannot be left out.
      release: { ...own, migrations, code: own.code ?? 0 },
      details: { name, files: files.length > FILES_MAX ? undefined : own.files, hasKeptName, rollout },
    };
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

  /** Resolves once these members are connected, or seem to be down. A member may pass its check before it has links. */
  async untilConnected(members: readonly number[]): Promise<void> {
    const { node, runtime, signal } = this.#member;
    const [peers, until] = [peersOf(node), runtime.now() + CONNECTING.mostMs];
    const isAwaited = ({ id }: { readonly id: number }): boolean =>
      members.includes(id) && peers?.isReachable(id) === false && !peers.hasLinkFailed(id);
    while (peers?.all().some(isAwaited) === true && runtime.now() < until && !signal.aborted)
      await delay(runtime, CONNECTING.pollMs);
  }

  /** Resolves once the others that answer know this member's release. Never rejects. */
  async announce(): Promise<void> {
    const { node, machine, requests } = this.#member;
    const peers = peersOf(node);
    if (peers === undefined) return;
    const question = { member: node.nodeId };
    await Promise.allSettled(
      peers
        .connected()
        .map((member) => requests.call({ member, machine, timeoutMs: ASK_AGAIN_MS }, ANNOUNCE_RELEASE, question)),
    );
  }

  /** Never rejects. */
  async #ask(member: number): Promise<void> {
    const { node, runtime, machine, requests } = this.#member;
    const hostEpoch = peersOf(node)?.hostEpochOf(member);
    const texts = new Map(this.#own.migrations.map(({ id, text }) => [id, text]));
    this.#asking.add(member);
    // A member that does not answer counts as one without a release, and is asked again.
    const answer = await requests.call({ member, machine }, ASK_RELEASE, [...texts.keys()]).catch(() => undefined);
    this.#asking.delete(member);
    const known = this.#known.get(member);
    // A slower question may have reached it before its check had ended.
    if (known?.release !== undefined && known.hostEpoch === hostEpoch) return;
    this.#member.rollout.adopt(answer?.details?.rollout, false);
    this.#known.set(member, { hostEpoch, release: answer && releaseIn(answer, texts), askedAt: runtime.now() });
    this.#changed();
  }
}

/** @param texts Those of this member's migrations, by id */
function releaseIn({ release, details }: Answer, texts: ReadonlyMap<string, string>): DeployedRelease {
  const migrations = release.migrations.map((each) => ({ ...each, text: each.text || (texts.get(each.id) ?? '') }));
  const { name, files, hasKeptName = false } = details ?? {};
  return { ...release, migrations, code: release.code || undefined, name, files, hasKeptName };
}
