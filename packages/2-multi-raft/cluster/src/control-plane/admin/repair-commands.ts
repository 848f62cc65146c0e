import { aborted, FlotillaError, notReady } from '@flotilla/errors/internal';
import { hasQuorum, METADATA_GROUP } from '@flotilla/routing/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { HostedGroups, WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { Peers } from '../control/peers.js';
import { quorumLost } from '../metadata/cluster-errors.js';
import { isStalePlan } from '../metadata/metadata-changes.js';
import type { GroupRepair, MetadataState } from '../metadata/metadata-state.js';
import { revokingEntry } from '../metadata/removed-keys.js';
import { repairOf } from '../metadata/repair-changes.js';
import { dataGroups } from '../placement/placement-plan.js';
import type { LoadProvider } from '../rebalancer/rebalancer-parts.js';
import { repairEntry } from '../repair/repair-entry.js';
import { describeRepairs, planRepair, type RepairedGroup, type RepairPlan } from '../repair/repair-plan.js';
import { REPLICA_SURVEY, type SurveyedReplica, surveyReplicas } from '../repair/replica-survey.js';

/** Options for `repair`. */
export interface RepairOptions extends WaitOptions {
  /** Default: all groups that have no majority. */
  readonly groups?: readonly number[] | undefined;
  /** Only report the plan (default false). */
  readonly dryRun?: boolean;
  /** Groups without any replica start again without data. Otherwise such a group refuses the repair. */
  readonly startLostGroupsEmpty?: boolean;
  /** The nodes that may be taken out of the cluster, as a dry run listed them. Default: any. */
  readonly lostNodes?: readonly number[] | undefined;
}

/** The result or the plan of a repair. Both lists are empty if every group has a majority. */
export interface RepairResult {
  /** The nodes that it takes out of the cluster for good, ascending. */
  readonly lostNodes: readonly number[];
  /** Ascending. Includes those of an earlier repair that is still under way. */
  readonly groups: readonly RepairedGroup[];
}

export interface RepairCommandsOptions {
  readonly runtime: Runtime;
  readonly metadata: MetadataAuthority;
  readonly groups: HostedGroups;
  readonly peers: Peers;
  readonly loads: LoadProvider;
  /** Aborts when this node stops. */
  readonly stopping: AbortSignal;
}

/** Interval for polling a running repair, and for planning again (ms). */
const POLL_MS = 50;

/**
 * Repairs that an operator asks for, on any node. One entry of group 0 decides a repair, and the chosen survivors carry
 * it out (`GroupRebuilder`), so it does not depend on this node afterwards.
 */
export class RepairCommands {
  readonly #options: RepairCommandsOptions;

  constructor(options: RepairCommandsOptions) {
    this.#options = options;
  }

  async repair(options: RepairOptions): Promise<RepairResult> {
    const { runtime, stopping } = this.#options;
    const signal = options.signal === undefined ? stopping : AbortSignal.any([options.signal, stopping]);
    for (;;) {
      try {
        return await this.#attempt(options, signal);
      } catch (error) {
        if (!isStalePlan(error)) throw error;
        await delay(runtime, POLL_MS, signal);
      }
    }
  }

  async #attempt(options: RepairOptions, signal: AbortSignal): Promise<RepairResult> {
    const { metadata } = this.#options;
    const loads = await this.#options.loads.read();
    const { state } = metadata;
    const answered = loads.map(({ node }) => node);
    const alive = new Set([...answered, ...loads.flatMap(({ hears }) => hears)]);
    checkMetadataQuorum(state, alive);
    const findings = { state, alive, replicas: await this.#survey(answered, dataGroups(state), signal) };
    const plan = planRepair(findings, options.groups);
    // The newest log may be on a node that this one did not reach.
    const silent = [...alive].find((node) => !answered.includes(node) && holdsAny(state, node, plan));
    if (silent !== undefined) throw notReady(`node ${silent} is alive, and did not say what it holds`);
    const entry = repairEntry(state, loads, plan);
    const isUnderWay = ({ group, node }: GroupRepair): boolean =>
      alive.has(node) && (options.groups?.includes(group) ?? true);
    const repairs = [...state.repairs.filter(isUnderWay), ...entry.repairs].toSorted((a, b) => a.group - b.group);
    const result = { lostNodes: plan.lostNodes, groups: describeRepairs(findings, repairs) };
    if (options.dryRun === true) return result;
    checkConsent(plan, options);
    const { index } =
      plan.repairs.length === 0 ? state : await metadata.propose(revokingEntry(state, entry), { signal });
    await this.#untilEnded(repairs, index, signal);
    return result;
  }

  async #survey(nodes: readonly number[], asked: readonly number[], signal: AbortSignal): Promise<SurveyedReplica[]> {
    const { peers, groups } = this.#options;
    const others = nodes.filter((node) => node !== peers.nodeId);
    const answers = await Promise.all(
      others.map((node) =>
        peers.call(node, REPLICA_SURVEY, asked, { signal }).catch(() => {
          throw notReady(`node ${node} did not say what it holds`);
        }),
      ),
    );
    return [...surveyReplicas(groups, asked), ...answers.flat()];
  }

  /** @param index The index of the entry in group 0 that starts the repairs */
  async #untilEnded(repairs: readonly GroupRepair[], index: number, signal: AbortSignal): Promise<void> {
    const { runtime, metadata, peers } = this.#options;
    const isPending = ({ group }: GroupRepair): boolean =>
      metadata.state.index < index || repairOf(metadata.state, group) !== undefined;
    while (repairs.some(isPending)) {
      const stalled = repairs.filter(isPending).find(({ node }) => node !== peers.nodeId && !peers.isAlive(node));
      if (stalled !== undefined) throw survivorDown(stalled);
      await delay(runtime, POLL_MS, signal).catch(() => {
        throw aborted('aborted; the repair goes on', { outcome: 'unknown' });
      });
    }
  }
}

function holdsAny({ routing }: MetadataState, node: number, { repairs }: RepairPlan): boolean {
  return repairs.some(({ group }) => {
    const { voters = [], learners = [] } = routing.groups.get(group) ?? {};
    return voters.includes(node) || learners.includes(node);
  });
}

function checkMetadataQuorum({ routing }: MetadataState, alive: ReadonlySet<number>): void {
  if (hasQuorum({ table: routing, reachable: alive }, METADATA_GROUP)) return;
  const voters = routing.groups.get(METADATA_GROUP)?.voters ?? [];
  const reachable = voters.filter((node) => alive.has(node)).length;
  throw quorumLost(
    { group: METADATA_GROUP, reachable, voters: voters.length },
    `a repair needs a majority of group 0, and ${reachable} of its ${voters.length} voters can be reached. Nothing ` +
      'was changed; if the others are lost for good, stop all servers and use "flotilla recover"',
  );
}

/** @throws {FlotillaError} UnsafeMembershipChange if the plan loses more than the caller accepts */
function checkConsent({ lostNodes, repairs }: RepairPlan, options: RepairOptions): void {
  const refusal = (message: string, node: number, group: number): FlotillaError =>
    new FlotillaError('UnsafeMembershipChange', { message, details: { node, group, voters: 0, required: 1 } });
  const unexpected = lostNodes.filter((node) => options.lostNodes?.includes(node) === false);
  if (unexpected.length > 0) {
    const message = `the repair would also take node ${unexpected.join(', ')} out of the cluster. Nothing was changed; look at the new plan`;
    throw refusal(message, unexpected[0] ?? 0, repairs[0]?.group ?? 0);
  }
  const empty = repairs.filter(({ source }) => source === 'none').map(({ group }) => group);
  if (empty.length > 0 && options.startLostGroupsEmpty !== true) {
    const message =
      `no replica of group ${empty.join(', ')} is left. Nothing was changed; bring back a server that holds one, ` +
      'restore a backup, or accept the loss of these keys (--start-lost-groups-empty)';
    throw refusal(message, 0, empty[0] ?? 0);
  }
}

function survivorDown({ group, node }: GroupRepair): FlotillaError {
  return new FlotillaError('QuorumLost', {
    message:
      `node ${node} went down while it repaired group ${group}. It continues when it is back; if it is lost too, ` +
      'repair again',
    details: { group, reachable: 0, voters: 1 },
    outcome: 'unknown',
  });
}
