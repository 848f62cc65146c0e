import { delay, type Runtime } from '@flotilla/runtime';
import { type Hello, isLaterIncarnation } from '@flotilla/wire/internal';
import { wrongCluster } from '../../host/errors.js';
import type { SeedHello, Seeds } from './seeds.js';

/** Options for `RivalClusters`. */
export interface RivalClustersOptions {
  readonly runtime: Runtime;
  readonly seeds: Seeds;
  /** How this node appears in its own hello. */
  readonly self: Pick<Hello, 'incarnation' | 'addresses'> & { readonly clusterId: string };
  /** The cluster that this one continues. Its remaining members exit when they meet this node. */
  readonly replaces: string | undefined;
  /** Aborts when this node stops. */
  readonly signal: AbortSignal;
}

/** The result of asking one server of a seed. */
interface Finding extends SeedHello {
  /** `waiting`: it was restored too, and does not serve yet. `harmless`: it is empty, a former member, or this node. */
  readonly kind: 'serving' | 'waiting' | 'harmless' | 'silent';
}

/** A server of another cluster, as it last answered. */
interface Rival extends Finding {
  readonly seenAtMs: number;
  /** How many servers answered at its seed then. */
  readonly servers: number;
}

/** How long a rival that has left a name may take to come back, if another server has appeared in its place (ms). */
const RESTART_MS = 60_000;
/** Pause between two surveys of the seeds (ms). */
const SURVEY_INTERVAL_MS = 1_000;

/**
 * Keeps servers that were each restored or recovered from serving as separate clusters. Such a server asks its seeds
 * until another node has joined it. It listens before it asks, so of two that start together at least one sees the
 * other.
 */
export class RivalClusters {
  readonly #options: RivalClustersOptions;

  constructor(options: RivalClustersOptions) {
    this.#options = options;
  }

  /**
   * Resolves once no seed belongs to another cluster. A rival that falls silent still counts: it may only be
   * restarting, with writes that this node lacks.
   *
   * @param waiting Called whenever the reason for waiting changes
   * @throws Aborted
   */
  async untilNone(waiting: (reason: string) => void): Promise<void> {
    const { runtime, signal } = this.#options;
    let before: readonly Rival[] = [];
    for (;;) {
      const findings = await this.#survey();
      const seenAtMs = runtime.now();
      const rivals = [
        ...findings
          .filter(({ kind }) => kind === 'serving' || kind === 'waiting')
          .map((finding) => ({ ...finding, seenAtMs, servers: answeringAt(finding.seed, findings).length })),
        ...before.filter((rival) => !isAccountedFor(rival, findings, seenAtMs)),
      ];
      rivals.sort((a, b) => (a.label < b.label ? -1 : 1));
      if (rivals.length === 0) return;
      if (advice(rivals) !== advice(before)) waiting(advice(rivals));
      before = rivals;
      await delay(runtime, SURVEY_INTERVAL_MS, signal);
    }
  }

  /**
   * Looks for rivals that could not be seen at the start, for as long as this node is alone. A rival must serve in two
   * surveys in a row, because a stale member of an earlier incarnation exits by itself.
   *
   * @throws WrongCluster if there is one; Aborted
   */
  async watch(isAlone: () => boolean): Promise<void> {
    const { runtime, self, signal } = this.#options;
    let before: readonly Finding[] = [];
    while (isAlone()) {
      const known = new Set(before.map(({ label }) => label));
      before = (await this.#survey()).filter(({ kind }) => kind === 'serving');
      const rival = before.find(({ label }) => known.has(label));
      if (rival !== undefined && isAlone()) {
        const details = { ours: self.clusterId, theirs: rival.hello?.clusterId ?? '' };
        throw wrongCluster(details, advice(before));
      }
      await delay(runtime, SURVEY_INTERVAL_MS, signal);
    }
  }

  async #survey(): Promise<Finding[]> {
    const { seeds, signal } = this.#options;
    const findings = (await seeds.hellos()).map((place): Finding => ({
      ...place,
      kind: place.hello === undefined ? 'silent' : this.#classify(place.hello),
    }));
    // An aborted dial proves nothing.
    signal.throwIfAborted();
    return findings;
  }

  #classify({ clusterId, nodeId, incarnation, addresses }: Hello): Finding['kind'] {
    const { self, replaces } = this.#options;
    // A copy of this node's folder has its incarnation, at other addresses.
    if (incarnation === self.incarnation) {
      if (addresses.join() === self.addresses.join()) return 'harmless';
    } else if (clusterId === self.clusterId) return 'harmless';
    if (clusterId === undefined) return nodeId === 0 ? 'harmless' : 'waiting';
    const isFormer = replaces !== undefined && (clusterId === replaces || isLaterIncarnation(replaces, clusterId));
    return isFormer ? 'harmless' : 'serving';
  }
}

function answeringAt(seed: string, findings: readonly Finding[]): Finding[] {
  return findings.filter((finding) => finding.seed === seed && finding.kind !== 'silent');
}

/**
 * Whether the findings show what has become of a rival. A name may drop the address of a server that restarts, and may
 * get another one for it. So the rival counts until a server answers in its place, or for its advertised
 * address. If none does, it is taken for replaced once the name has had as many servers without it for a while.
 */
function isAccountedFor(rival: Rival, findings: readonly Finding[], nowMs: number): boolean {
  const answering = answeringAt(rival.seed, findings);
  const isSame = ({ label, ip, hello }: Finding): boolean =>
    label === rival.label ||
    (ip !== undefined && ip === rival.ip) ||
    hello?.addresses.some((address) => address !== rival.seed && rival.hello?.addresses.includes(address)) === true;
  if (answering.some(isSame)) return true;
  const isListed = findings.some(({ seed, ip }) => seed === rival.seed && ip === rival.ip);
  return !isListed && answering.length >= rival.servers && nowMs - rival.seenAtMs >= RESTART_MS;
}

function advice(rivals: readonly Finding[]): string {
  const seeds = rivals.map(({ label }) => label).join(', ');
  return (
    `this server was restored or recovered as a cluster of its own, and found another cluster at ${seeds}. ` +
    'If that cluster serves your data, leave its servers alone: restart this server with an empty folder, and it joins. ' +
    'Only if it has none of your data, because its servers started empty or were restored too and have never served, ' +
    'move their folders aside, and start them with empty ones and existingCluster. ' +
    'If the other cluster is unrelated or gone, correct the seeds'
  );
}
