import {
  type ErasureTarget,
  type MemberServices,
  type MissedReplica,
  type Peers,
  servicesOf,
} from '@flotilla/cluster/internal';
import { notReady, shutdown, toFlotillaError } from '@flotilla/errors/internal';
import { type ErasureReport, invalidCommand } from '@flotilla/protocol/internal';
import { offspringOf, routedGroups } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { ERASE_FILES, ERASE_HISTORY, type ErasedHistory } from './erasure-requests.js';
import { HistoryErasure } from './history-erasure.js';

/** A group is given up after its leader could not be reached for this long, and is tried this often (ms). */
const LEADER = { patienceMs: 15_000, pauseMs: 200 };
/** A try that fails after so long (ms) had reached a leader. So many of those each start the patience anew. */
const INTERRUPTIONS = { afterMs: 1_000, max: 10 };
/** Only the caller's own timeout, or a lost connection, ends the wait for a server that is at work (ms). */
const REQUEST_MS = 86_400_000;
/** Each mostly waits for its clients. */
const GROUPS_AT_ONCE = 256;
/** How often a server expires history, and after how many of those rounds it erases its files again. */
const ROUNDS = { ms: 3_600_000, forFiles: 24 };

type Missed = MissedReplica & { readonly node: number };

/**
 * Erases deleted data: at once for an operator, and otherwise within days. First the leaders remove it from the state
 * of their groups, and then each server replaces its snapshots and its log. docs/internals/erasure.md has the argument.
 */
export class Erasure {
  readonly #context: EndpointContext;
  readonly #services: MemberServices | undefined;
  readonly #history: HistoryErasure;
  readonly #stopped = new AbortController();

  constructor(context: EndpointContext) {
    this.#context = context;
    // No other member can ask a custom `EndpointNode`.
    const services = (this.#services = context.adminOnly === true ? undefined : servicesOf(context.node));
    this.#history = new HistoryErasure(context, services, this.#stopped.signal);
    if (services === undefined) return;
    services.serveRequests(ERASE_HISTORY, (group, _from, signal) => this.#history.erase(group, signal));
    services.serveRequests(ERASE_FILES, (targets, _from, signal) => this.#eraseOwnFiles(targets, signal));
    void this.#eraseInRounds();
  }

  stop(): void {
    this.#stopped.abort(shutdown('this node is stopping; go to another one'));
  }

  /** See `AdminClient.erase`. */
  async eraseEverywhere(signal: AbortSignal): Promise<ErasureReport> {
    const { node } = this.#context;
    if (this.#services === undefined) throw invalidCommand('op', 'this node does not support erase');
    const { peers } = this.#services;
    if (peers === undefined || routedGroups(node.routing()).length === 0)
      throw notReady('this server is still starting');
    const { targets, missed } = await this.#eraseHistories(peers, signal);
    // A server that is done may yet get a replica from the old snapshot of one that is not. The second round is quick.
    const first = await this.#eraseFiles(peers, targets, [], signal);
    const second = await this.#eraseFiles(peers, targets, first, signal);
    return reportOf([...missed, ...first, ...second]);
  }

  async #eraseHistories(peers: Peers, signal: AbortSignal): Promise<{ targets: ErasureTarget[]; missed: Missed[] }> {
    const { node } = this.#context;
    const [targets, missed, begun] = [[] as ErasureTarget[], [] as Missed[], new Set<number>()];
    // A split may bring new groups meanwhile.
    const nextGroup = (): number | undefined => routedGroups(node.routing()).find((group) => !begun.has(group));
    const miss = (group: number, reason: string): void => {
      for (const voter of node.routing().groups.get(group)?.voters ?? []) missed.push({ node: voter, group, reason });
    };
    const work = async (): Promise<void> => {
      for (let group; (group = nextGroup()) !== undefined;) {
        begun.add(group);
        try {
          const { index, remains } = await this.#eraseHistory(peers, group, signal);
          targets.push({ group, index });
          if (remains !== undefined) miss(group, remains);
        } catch (error) {
          signal.throwIfAborted();
          miss(group, `the history was not erased: ${toFlotillaError(error).message}`);
        }
      }
    };
    await Promise.all(Array.from({ length: GROUPS_AT_ONCE }, work));
    return { targets, missed };
  }

  async #eraseHistory(peers: Peers, group: number, signal: AbortSignal): Promise<ErasedHistory> {
    const { node, runtime } = this.#context;
    for (let until = Infinity, interruptions = 0; ; await delay(runtime, LEADER.pauseMs, signal)) {
      const triedAt = runtime.now();
      try {
        const leader = node.leaderHint(group)?.node;
        if (leader === undefined) throw notReady('no leader is known');
        const routed = { group, splits: offspringOf(node.routing(), group).length };
        if (leader === node.nodeId) return await this.#history.erase(routed, signal);
        checkReachable(peers, leader);
        return await peers.call(leader, ERASE_HISTORY, routed, { signal, timeoutMs: REQUEST_MS });
      } catch (error) {
        const wasAtWork = runtime.now() - triedAt >= INTERRUPTIONS.afterMs;
        if (wasAtWork && interruptions++ < INTERRUPTIONS.max) until = Infinity;
        until = Math.min(until, runtime.now() + LEADER.patienceMs);
        if (signal.aborted || runtime.now() >= until) throw error;
      }
    }
  }

  /** It also asks the members without a replica, whose logs may have one that has moved away. */
  async #eraseFiles(
    peers: Peers,
    targets: readonly ErasureTarget[],
    known: readonly Missed[],
    signal: AbortSignal,
  ): Promise<Missed[]> {
    const { node } = this.#context;
    const ask = async (member: number): Promise<Missed[]> => {
      try {
        if (member !== node.nodeId) checkReachable(peers, member);
        const missed = await (member === node.nodeId
          ? this.#eraseOwnFiles(targets, signal)
          : peers.call(member, ERASE_FILES, targets, { signal, timeoutMs: REQUEST_MS }));
        return missed.map((each) => ({ ...each, node: member }));
      } catch (error) {
        signal.throwIfAborted();
        const held = targets.filter(({ group }) => node.routing().groups.get(group)?.voters.includes(member));
        const reason = toFlotillaError(error).message;
        return (held.length === 0 ? [NO_GROUP] : held).map(({ group }) => ({ node: member, group, reason }));
      }
    };
    const members = [...node.topology().nodes.values()].filter(
      ({ id, state }) => state !== 'decommissioned' && !known.some((each) => each.node === id),
    );
    return (await Promise.all(members.map(({ id }) => ask(id)))).flat();
  }

  /** Open files come last, when each replica has applied the deletes. */
  async #eraseOwnFiles(targets: readonly ErasureTarget[], signal: AbortSignal): Promise<MissedReplica[]> {
    const missed = await (this.#services as MemberServices).eraseFiles(targets, signal);
    return [...missed, ...((await this.#context.groups.files?.closeFiles(signal)) ?? [])];
  }

  /** Never rejects: what fails is done in a later round. */
  async #eraseInRounds(): Promise<void> {
    const { node, groups, leaders, runtime } = this.#context;
    const { signal } = this.#stopped;
    let roundsLeft = 1;
    const round = async (): Promise<void> => {
      for (const group of groups.groups())
        if (leaders.leads(group)) await Promise.allSettled([this.#history.expire(group, signal)]);
      if (--roundsLeft > 0) return;
      const targets = groups.groups().map((group) => ({ group, index: node.groupStatus(group).appliedIndex }));
      if ((await this.#eraseOwnFiles(targets, signal)).length === 0) roundsLeft = ROUNDS.forFiles;
    };
    while (!signal.aborted) {
      // Servers that start together should not write all their snapshots together.
      await Promise.allSettled([delay(runtime, ROUNDS.ms * (1 - (node.nodeId % 8) / 64), signal)]);
      if (!signal.aborted) await Promise.allSettled([round()]);
    }
  }
}

/** Stands for the files of a member that has no replica. */
const NO_GROUP = { group: -1 };

function checkReachable(peers: Peers, member: number): void {
  if (!peers.isReachable(member)) throw notReady(`member ${member} does not answer`);
}

function reportOf(missed: readonly Missed[]): ErasureReport {
  const alike = Map.groupBy(
    missed.toSorted((a, b) => a.node - b.node || a.group - b.group),
    ({ node, reason }) => `${node} ${reason}`,
  );
  return {
    missed: Array.from(alike.values(), (all) => {
      const { node, reason } = all[0] as Missed;
      return { node, groups: all.flatMap(({ group }) => (group === NO_GROUP.group ? [] : group)), reason };
    }),
  };
}
