import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { type GroupPlacement, METADATA_GROUP } from '@flotilla/routing';
import { parentOf, vshardCounts, withSplitRouted } from '@flotilla/routing/internal';
import { unsafeChange } from '../metadata/cluster-errors.js';
import type { GroupRepair, MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { belongsTo, dataGroups, isMajority } from '../placement/placement-plan.js';
import type { SurveyedReplica } from './replica-survey.js';

/** The effect of a repair on one group, including the data that it may lose. */
export interface RepairedGroup {
  readonly group: number;
  /** The number of its vShards. */
  readonly vshards: number;
  /** The node that continues the group as its only voter. */
  readonly node: number;
  /**
   * Where the data comes from: the replica of a `voter`, that of a `learner`, the `parent` that the group was split
   * from, or `none`: the group starts empty.
   */
  readonly source: 'voter' | 'learner' | 'parent' | 'none';
  /** The end of that replica's log; later writes are lost. 0 without a replica. */
  readonly lastIndex: number;
  /** Entries at the end of the log that the replica does not know to be committed. They are kept. */
  readonly uncertainEntries: number;
}

/** The input of `planRepair`. */
export interface RepairFindings {
  readonly state: MetadataState;
  /** Nodes that any reachable node considers alive. */
  readonly alive: ReadonlySet<number>;
  readonly replicas: readonly SurveyedReplica[];
}

/** A plan without targets. The voter of a group that starts empty is 0 until placement has chosen one. */
export interface RepairPlan {
  /** Ascending. */
  readonly lostNodes: readonly number[];
  /** Ascending by group. */
  readonly repairs: readonly GroupRepair[];
}

/**
 * The new history starts this far after the last known entry, in a term that grows with its index. Raft's own rules
 * then make every old replica accept its snapshot, even an unknown one.
 */
const SKIPPED_ENTRIES = 2 ** 36;
const ENTRIES_PER_TERM = 2 ** 12;

/**
 * Plans the repair of the groups that have no majority: all of them, or those that are named. Their unreachable voters
 * count as lost for good.
 *
 * @throws {FlotillaError} InvalidArgument if a named group is not a data group; UnsafeMembershipChange if it has a
 * majority, or if a group that is not named would lose its majority for good
 */
export function planRepair(findings: RepairFindings, named: readonly number[] | undefined): RepairPlan {
  const { state, alive } = findings;
  const isAlive = (node: number): boolean => alive.has(node);
  for (const group of named ?? []) {
    if (group === METADATA_GROUP)
      throw invalidArgument('groups', 'group 0 cannot be repaired online; use "flotilla recover"');
    if (!state.routing.groups.has(group)) throw invalidArgument('groups', `there is no group ${String(group)}`);
    const isUnderWay = repairOf(state, group) !== undefined;
    if (!isUnderWay && hasMajority(findings, group, isAlive)) throw stillHasMajority(findings, group);
  }
  const groups = dataGroups(state).filter(
    (group) => (named?.includes(group) ?? true) && !hasMajority(findings, group, isAlive),
  );
  const lost = new Set(groups.flatMap((group) => possibleVoters(findings, group)).filter((node) => !isAlive(node)));
  const isMember = (node: number): boolean => state.topology.nodes.get(node)?.state !== 'decommissioned';
  const lostNodes = [...lost].filter(isMember).toSorted((a, b) => a - b);
  const stranded = [...state.routing.groups.keys()].filter(
    (group) => !groups.includes(group) && !hasMajority(findings, group, (node) => !lost.has(node)),
  );
  if (stranded.length > 0) throw wouldStrand(stranded, lostNodes);
  const repairs = new Map<number, GroupRepair>();
  for (const group of groups) repairs.set(group, repairFor(findings, group, repairs));
  return { lostNodes, repairs: [...repairs.values()] };
}

/** The replicas that may continue a group, the newest log first (Raft paper, section 5.4.1). */
function survivors({ state, replicas }: RepairFindings, group: number): SurveyedReplica[] {
  const votes = ({ node, voters }: SurveyedReplica): number => Number(voters.includes(node));
  // Any other replica is about to be dropped.
  return replicas
    .filter((replica) => replica.group === group && belongsTo(state, group, replica.node))
    .toSorted((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || votes(b) - votes(a) || a.node - b.node);
}

/** The sets of voters that each need a majority, by the newest configuration that a survivor or group 0 knows. */
function voterSets(findings: RepairFindings, group: number): (readonly number[])[] {
  const { state } = findings;
  // A child has the voters of its parent until the split ends, so the two are repaired together.
  const id = state.splits.find(({ child }) => child === group)?.parent ?? group;
  const { confIndex, voters } = state.routing.groups.get(id) as GroupPlacement;
  const [newest] = survivors(findings, id).toSorted((a, b) => b.appliedIndex - a.appliedIndex);
  if (newest === undefined || newest.appliedIndex < confIndex || newest.voters.length === 0) return [voters];
  return newest.votersOutgoing.length === 0 ? [newest.voters] : [newest.voters, newest.votersOutgoing];
}

function hasMajority(findings: RepairFindings, group: number, counts: (node: number) => boolean): boolean {
  return voterSets(findings, group).every((voters) => isMajority(voters, counts));
}

/** The lost majority may have promoted a voter of the target without reporting it. */
function possibleVoters(findings: RepairFindings, group: number): number[] {
  const { routing, targets } = findings.state;
  const recorded = [routing.groups.get(group), targets.get(group)].flatMap((placement) => placement?.voters ?? []);
  return [...voterSets(findings, group).flat(), ...recorded];
}

/** @param planned The repairs of groups with lower ids, among them that of the group's parent */
function repairFor(findings: RepairFindings, group: number, planned: ReadonlyMap<number, GroupRepair>): GroupRepair {
  const found = survivors(findings, group);
  const { confIndex } = findings.state.routing.groups.get(group) as GroupPlacement;
  const index = Math.max(confIndex, ...found.map(({ lastIndex }) => lastIndex)) + SKIPPED_ENTRIES;
  const term = Math.max(Math.floor(index / ENTRIES_PER_TERM), ...found.map((replica) => replica.term + 1));
  const [newest, ...others] = found;
  const learners = others.map(({ node }) => node).toSorted((a, b) => a - b);
  if (newest !== undefined) return { group, node: newest.node, learners, source: 'replica', index, term };
  const parent = planned.get(parentOf(findings.state.routing, group) ?? METADATA_GROUP);
  const isReleased = parent !== undefined && survivors(findings, parent.group)[0]?.released.includes(group) === true;
  if (parent === undefined || parent.source === 'none' || isReleased) {
    return { group, node: 0, learners, source: 'none', index, term };
  }
  return { group, node: parent.node, learners, source: 'parent', index, term };
}

/** Describes repairs for the person who decides on them. */
export function describeRepairs(findings: RepairFindings, repairs: readonly GroupRepair[]): RepairedGroup[] {
  const { routing, splits } = findings.state;
  const counts = vshardCounts(splits.reduce(withSplitRouted, routing));
  return repairs.map(({ group, node, source }) => {
    const replica = survivors(findings, group).find((survivor) => survivor.node === node);
    const { lastIndex = 0, commitIndex = 0, voters = [node], votersOutgoing = [] } = replica ?? {};
    const role = [...voters, ...votersOutgoing].includes(node) ? 'voter' : 'learner';
    return {
      group,
      vshards: counts.get(group) ?? 0,
      node,
      source: source === 'replica' ? role : source,
      lastIndex,
      uncertainEntries: lastIndex - commitIndex,
    };
  });
}

function stillHasMajority(findings: RepairFindings, group: number): FlotillaError {
  const voters = [...new Set(voterSets(findings, group).flat())];
  const alive = voters.filter((node) => findings.alive.has(node));
  const running = survivors(findings, group).map(({ node }) => node);
  const broken = alive.filter((node) => !running.includes(node));
  const advice =
    broken.length === 0
      ? 'if a server is dead, use "flotilla members replace"'
      : `if the replica on node ${broken.join(', ')} is damaged, stop that server first`;
  return unsafeChange(
    { node: 0, group, voters: alive.length, required: Math.floor(voters.length / 2) + 1 },
    `group ${group} needs no repair: ${alive.length} of its ${voters.length} voters are alive, which is a majority. ` +
      `Nothing was changed; ${advice}`,
  );
}

function wouldStrand(groups: readonly number[], lostNodes: readonly number[]): FlotillaError {
  const [group = METADATA_GROUP] = groups;
  const advice = group === METADATA_GROUP ? 'use "flotilla recover"' : 'repair them together, or name no group';
  return unsafeChange(
    { node: lostNodes[0] ?? 0, group, voters: 0, required: 1 },
    `the repair takes node ${lostNodes.join(', ')} out of the cluster, and group ${groups.join(', ')} would then ` +
      `never have a majority again. Nothing was changed; ${advice}`,
  );
}
