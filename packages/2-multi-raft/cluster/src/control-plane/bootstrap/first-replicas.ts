// A founder begins as the only voter of every group. Until other servers vote too, a write would be on one disk alone,
// so the cluster takes none. See "Creating, joining and restarting" in docs/internals/host.md.
import { notReady, toFlotillaError } from '@flotilla/errors/internal';
import { ConfChangeType } from '@flotilla/raft-core';
import { METADATA_GROUP, votersAtRest } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import { CATCH_UP } from '../control/member-requests.js';
import type { Pass } from '../control/reconcile-loop.js';
import { raiseLevelAtOnce } from '../members/level-raising.js';
import { isBeingFounded } from '../metadata/being-founded.js';
import type { ClusterChange } from '../metadata/cluster-change.js';
import { simpleChange } from '../placement/placement-plan.js';
import { countServers, type SeedFindings } from './seed-survey.js';

/** Options for `FirstReplicas`. */
export interface FirstReplicasOptions extends ControlContext {
  /** Asks all seeds for their state. */
  readonly surveySeeds: () => Promise<SeedFindings>;
}

/** Delay between two looks at a new cluster that is not complete (ms). */
const RETRY_MS = 100;
/** Delay between two events about what is missing (ms). */
const REPORT_MS = 15_000;
/** Election timeouts after which a seed that runs, and still has not joined, counts as absent. */
const JOIN_ELECTIONS = 30;
/** Groups whose voters are asked at the same time. */
const GROUPS_AT_ONCE = 64;

/** What a survey of the seeds means for the founding. */
interface SeedCount extends Record<'hasAllSeeds' | 'needsSecondVoters', boolean> {
  /** Why the founding cannot end yet. */
  readonly waitsFor?: string | undefined;
}

/**
 * Ends the founding of a cluster, once its groups vote on all seeds that are running, and on a majority of all.
 *
 * It keeps the answers that it has got. On a computer that stalls, hardly any attempt gets all of them.
 */
export class FirstReplicas {
  readonly #options: FirstReplicasOptions;
  /** Since when a majority of the seeds has waited for a further one to join. */
  #majoritySinceMs: number | undefined;
  #reportAtMs: number | undefined;
  /** The last survey, if all seeds answered it, or if it let the founding go on. */
  #findings: SeedFindings | undefined;
  /** The voters that are known to have applied a configuration, as `group/node/voters`. */
  readonly #informed = new Set<string>();

  constructor(options: FirstReplicasOptions) {
    this.#options = options;
  }

  reconcile(pass: Pass): void {
    const { metadata, groups } = this.#options;
    if (!isBeingFounded(metadata.state)) return;
    // After an election in group 0, the founder may still be the only voter of other groups.
    if (metadata.acting || groups.led().some(({ members }) => members.length === 1))
      pass.attempt('first replicas', RETRY_MS, () => this.#advance().catch((error: unknown) => this.#report(error)));
  }

  /** Says now and then what a slow founding waits for. @throws the error */
  #report(error: unknown): never {
    const { runtime, onEvent } = this.#options;
    const nowMs = runtime.now();
    if (nowMs >= (this.#reportAtMs ??= nowMs + REPORT_MS)) {
      this.#reportAtMs = nowMs + REPORT_MS;
      onEvent({ name: 'founding.waiting', reason: toFlotillaError(error).message });
    }
    throw error;
  }

  /** Rejects while something is missing, so that it is repeated. */
  async #advance(): Promise<void> {
    const { config, metadata, peers } = this.#options;
    if (!config.forceBootstrap) {
      this.#checkPromotions();
      const { hasAllSeeds, needsSecondVoters } = await this.#checkSeeds();
      // A server may have joined during the survey.
      this.#checkPromotions();
      if (needsSecondVoters) await this.#addSecondVoters();
      if (!metadata.acting) throw notReady('the leader of group 0 ends the founding');
      await this.#untilVotersKnowEachOther();
      // A voter that is down holds the level back, so it must rise before the first write.
      if (hasAllSeeds) await raiseLevelAtOnce(this.#options);
    }
    const running = [...metadata.state.topology.nodes.values()].filter(({ id }) => peers.isAlive(id));
    const changes = running.map(({ id, incarnation }): ClusterChange => ({
      kind: 'topology',
      change: { kind: 'activate', node: id, incarnation },
    }));
    await metadata.propose({ kind: 'batch', changes });
  }

  /** The running members that a group is meant to have as voters. */
  #candidates(group: number): readonly number[] {
    const { metadata, peers } = this.#options;
    return metadata.state.targets.get(group)?.voters.filter((node) => peers.isAlive(node)) ?? [];
  }

  /** The voters of a group; undefined during a joint configuration. */
  #voters(group: number): readonly number[] | undefined {
    const { metadata, groups } = this.#options;
    if (!groups.hasGroup(group)) return metadata.state.routing.groups.get(group)?.voters;
    const { voters, votersOutgoing } = groups.status(group).confState;
    return votersOutgoing.length === 0 ? voters : undefined;
  }

  /** @throws NotReady until `PromotionPolicy` has done all that it can with the members that are running */
  #checkPromotions(): void {
    const { metadata, peers } = this.#options;
    const { targets, replicationFactor } = metadata.state;
    if (!peers.all().some(({ id }) => peers.isAlive(id))) throw notReady('the founder is alone');
    for (const group of targets.keys()) {
      const possible = votersAtRest(group, this.#candidates(group).length, replicationFactor);
      if ((this.#voters(group)?.length ?? 0) < possible) throw notReady(`group ${group} is getting its voters`);
    }
  }

  /** @throws NotReady unless a majority of the voting seeds are members, and no other seed is about to join */
  async #checkSeeds(): Promise<SeedCount> {
    const known = this.#findings && this.#countSeeds(this.#findings);
    if (known !== undefined && known.waitsFor === undefined) return known;
    // A seed that is waited for may have died.
    const findings = await this.#options.surveySeeds();
    const count = this.#countSeeds(findings);
    const isComplete = [...findings.values()].every(({ kind }) => kind !== 'silent');
    this.#findings = isComplete || count.waitsFor === undefined ? findings : undefined;
    if (count.waitsFor !== undefined) throw notReady(count.waitsFor);
    return count;
  }

  /** A seed counts as a voter until it has joined as none. */
  #countSeeds(findings: SeedFindings): SeedCount {
    const { runtime, config, metadata, peers } = this.#options;
    const { running, all } = countServers(findings, config.founders);
    const seeds = new Set([...findings.values()].map((each) => ('incarnation' in each ? each.incarnation : undefined)));
    // A page that has joined meanwhile takes the place of no seed.
    const others = peers
      .all()
      .filter(({ id, voter, incarnation }) => peers.isAlive(id) && (voter || seeds.has(incarnation)));
    const [members, voters] = [1 + others.length, 1 + others.filter(({ voter }) => voter).length];
    const intended = all - (members - voters);
    const needsSecondVoters = votersAtRest(METADATA_GROUP, intended, metadata.state.replicationFactor) > 1;
    const count = { hasAllSeeds: members >= all, needsSecondVoters };
    if (needsSecondVoters && voters * 2 <= intended)
      return { ...count, waitsFor: `${voters} of ${intended} voters are members` };
    this.#majoritySinceMs ??= runtime.now();
    const isPatient = runtime.now() < this.#majoritySinceMs + JOIN_ELECTIONS * config.electionTimeoutMs;
    return members < running && isPatient
      ? { ...count, waitsFor: `${running - members} seeds are about to join` }
      : count;
  }

  /** `PromotionPolicy` avoids two voters. With two of three seeds, only that puts each write on a majority of them. */
  async #addSecondVoters(): Promise<void> {
    const { metadata, groups, peers } = this.#options;
    const alone = [...metadata.state.targets.values()].filter(
      ({ group, voters }) => voters.length > 1 && this.#voters(group)?.length === 1,
    );
    const promoting = alone.map(async ({ group }) => {
      const hasLog = (node: number): boolean => node !== peers.nodeId && (groups.matchIndex(group, node) ?? 0) > 0;
      const second = this.#candidates(group).find(hasLog);
      if (second === undefined) throw notReady(`group ${group} has no second replica`);
      await groups.proposeConfChange(group, simpleChange(ConfChangeType.AddNode, second));
    });
    await Promise.all(promoting);
  }

  /** A configuration counts once it is applied. Until then, the other voters could not elect a leader among them. */
  async #untilVotersKnowEachOther(): Promise<void> {
    const { metadata, peers } = this.#options;
    const waiting = [...metadata.state.targets.keys()];
    while (waiting.length > 0) {
      const asking = waiting.splice(0, GROUPS_AT_ONCE).flatMap((group) => {
        const voters = this.#voters(group) ?? [];
        const others = voters.filter((node) => node !== peers.nodeId && peers.isAlive(node));
        return others.map((node) => this.#inform(node, group, voters));
      });
      // The next attempt must not repeat a question that is still in flight.
      await Promise.allSettled(asking);
      await Promise.all(asking);
    }
  }

  async #inform(node: number, group: number, voters: readonly number[]): Promise<void> {
    const key = `${group}/${node}/${voters.join()}`;
    if (this.#informed.has(key)) return;
    await this.#options.peers.call(node, CATCH_UP, group, { group });
    this.#informed.add(key);
  }
}
