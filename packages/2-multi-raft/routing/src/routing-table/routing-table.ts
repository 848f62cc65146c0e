import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import type { KeyspaceMove } from '../split/keyspace-moves.js';
import { VSHARD_COUNT } from '../vshard/vshard.js';

/** The group that stores topology and routing table. It owns no vShard. */
export const METADATA_GROUP = 0;

/**
 * The last reported configuration of a group. It must not be used for quorums; those use the group's own configuration.
 */
export interface GroupPlacement {
  readonly group: number;
  /** 0 if the group was created at bootstrap; the id of its parent if it was split off (see `parentOf`). */
  readonly incarnation: number;
  /** Index of this configuration in the group's own log; 0 for the initial one. */
  readonly confIndex: number;
  /** Node ids, ascending. */
  readonly voters: readonly number[];
  /** Node ids, ascending; none of them is a voter. */
  readonly learners: readonly number[];
}

/**
 * Which group owns which vShard, and which nodes have replicas of each group. Immutable: every change creates a table
 * with the next version. Group 0 stores it. Leaders are soft state and are kept in `LeaderHints`.
 */
export interface RoutingTable {
  /** Increases by one with each change; 0: the empty table. */
  readonly version: number;
  /** The group of each of the 1,024 vShards; 0: no group. */
  readonly vshards: readonly number[];
  /** All groups including group 0, in ascending order. */
  readonly groups: ReadonlyMap<number, GroupPlacement>;
  /** The splits between named keyspaces, oldest first. Absent if there were none. */
  readonly keyspaces?: readonly KeyspaceMove[];
}

/** The report of a group's leader after it has applied a configuration. */
export interface GroupMembership extends GroupPlacement {}

/** The initial table: no groups, no vShard mapped, version 0. */
export const EMPTY_ROUTING_TABLE: RoutingTable = {
  version: 0,
  vshards: /* @__PURE__ */ Array.from({ length: VSHARD_COUNT }, () => METADATA_GROUP),
  groups: new Map(),
};

/**
 * Creates a table of version 1.
 *
 * @throws {FlotillaError} InvalidArgument if `routingTableFault` finds an error.
 */
export function createRoutingTable(
  groups: readonly GroupPlacement[],
  vshards: readonly number[],
  keyspaces: readonly KeyspaceMove[] = [],
): RoutingTable {
  return checked({
    version: 1,
    vshards: [...vshards],
    groups: groupMap(groups),
    ...(keyspaces.length > 0 && { keyspaces }),
  });
}

/** The group that owns a vShard; undefined if no group owns it or the vShard does not exist. */
export function groupOfVshard(table: RoutingTable, vshard: number): number | undefined {
  const group = table.vshards[vshard];
  return group === undefined || group === METADATA_GROUP ? undefined : group;
}

const counts = new WeakMap<RoutingTable, ReadonlyMap<number, number>>();

/** The number of vShards of each group that has any. Computed once per table, which must not change afterwards. */
export function vshardCounts(table: RoutingTable): ReadonlyMap<number, number> {
  const known = counts.get(table);
  if (known !== undefined) return known;
  const counted = new Map<number, number>();
  for (const owner of table.vshards) {
    if (owner !== METADATA_GROUP) counted.set(owner, (counted.get(owner) ?? 0) + 1);
  }
  counts.set(table, counted);
  return counted;
}

/** The vShards of a group, ascending. */
export function vshardsOfGroup(table: RoutingTable, group: number): number[] {
  const owned: number[] = [];
  if (group === METADATA_GROUP) return owned;
  for (const [vshard, owner] of table.vshards.entries()) if (owner === group) owned.push(vshard);
  return owned;
}

/** The groups with a replica on a node, ascending, with the node's role in each. */
export function groupsOfNode(
  table: RoutingTable,
  node: number,
): { readonly group: number; readonly role: 'voter' | 'learner' }[] {
  const held: { group: number; role: 'voter' | 'learner' }[] = [];
  for (const placement of table.groups.values()) {
    if (placement.voters.includes(node)) held.push({ group: placement.group, role: 'voter' });
    else if (placement.learners.includes(node)) held.push({ group: placement.group, role: 'learner' });
  }
  return held;
}

/**
 * Applies a group's report. Returns the same table if the `confIndex` is not higher, the incarnation is an earlier one,
 * or the group no longer exists.
 *
 * @throws {FlotillaError} InvalidArgument if the ids are unordered or both voters and learners, or if the incarnation
 * does not exist yet.
 */
export function withGroupMembership(table: RoutingTable, membership: GroupMembership): RoutingTable {
  const known = table.groups.get(membership.group);
  if (known === undefined || membership.incarnation < known.incarnation) return table;
  if (membership.incarnation > known.incarnation) {
    throw invalidTableChange(
      'incarnation',
      `group ${membership.group} has incarnation ${known.incarnation}, not ${membership.incarnation}`,
    );
  }
  if (membership.confIndex <= known.confIndex) return table;
  const { group, incarnation, confIndex, voters, learners } = membership;
  return withGroup(table, { group, incarnation, confIndex, voters, learners });
}

/**
 * Adds a group, or replaces it by a later incarnation.
 *
 * @throws {FlotillaError} InvalidArgument if the incarnation is not later
 */
export function withGroupCreated(table: RoutingTable, placement: GroupPlacement): RoutingTable {
  const known = table.groups.get(placement.group);
  if (known !== undefined && known.incarnation >= placement.incarnation) {
    throw invalidTableChange('group', `group ${placement.group} exists in incarnation ${known.incarnation}`);
  }
  return withGroup(table, placement);
}

/**
 * Removes a group that owns no vShard.
 *
 * @throws {FlotillaError} InvalidArgument for group 0, an unknown group, or an owner of vShards
 */
export function withGroupRemoved(table: RoutingTable, group: number): RoutingTable {
  if (group === METADATA_GROUP) throw invalidTableChange('group', 'group 0 cannot be removed');
  if (!table.groups.has(group)) throw invalidTableChange('group', `there is no group ${group}`);
  const owned = vshardCounts(table).get(group) ?? 0;
  if (owned > 0) throw invalidTableChange('group', `group ${group} owns ${owned} vShards`);
  if (table.keyspaces?.some(({ child }) => child === group) === true)
    throw invalidTableChange('group', `group ${group} has keyspaces`);
  const groups = new Map(table.groups);
  groups.delete(group);
  return { ...table, version: table.version + 1, groups };
}

/**
 * Moves a vShard to another group. Returns the same table if the group already owns it.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown vShard or group, or group 0
 */
export function withVshardMoved(table: RoutingTable, vshard: number, group: number): RoutingTable {
  const owner = table.vshards[vshard];
  if (owner === undefined)
    throw invalidTableChange('vshard', `there is no vShard ${vshard}; they are 0 to ${VSHARD_COUNT - 1}`);
  if (group === METADATA_GROUP || !table.groups.has(group))
    throw invalidTableChange('group', `group ${group} can own no vShard`);
  if (owner === group) return table;
  return { ...table, version: table.version + 1, vshards: table.vshards.with(vshard, group) };
}

/** The first error in a table; undefined if it is valid. */
export function routingTableFault(table: RoutingTable): string | undefined {
  if (!Number.isSafeInteger(table.version) || table.version < 0) return `version ${table.version}`;
  const ownersFault = ownersFaultOf(table);
  if (ownersFault !== undefined) return ownersFault;
  for (const [group, placement] of table.groups) {
    if (group !== placement.group) return `group ${placement.group} is stored under the id ${group}`;
    const fault = placementFault(placement);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/** Like `routingTableFault`, for a table whose codec has checked the numbers and their order. */
export function decodedTableFault(table: RoutingTable): string | undefined {
  return ownersFaultOf(table) ?? Array.from(table.groups.values(), rolesFault).find((fault) => fault !== undefined);
}

function ownersFaultOf(table: RoutingTable): string | undefined {
  if (table.vshards.length !== VSHARD_COUNT) return `${table.vshards.length} vShards instead of ${VSHARD_COUNT}`;
  for (const [vshard, group] of table.vshards.entries()) {
    if (group !== METADATA_GROUP && !table.groups.has(group))
      return `vShard ${vshard} belongs to group ${group}, which does not exist`;
  }
  const lost = table.keyspaces?.find(({ child }) => !table.groups.has(child));
  return lost && `keyspaces have moved to group ${lost.child}, which does not exist`;
}

function rolesFault({ group, voters, learners }: GroupPlacement): string | undefined {
  if (learners.some((learner) => voters.includes(learner))) return `group ${group} has a learner that is a voter`;
  return undefined;
}

function placementFault(placement: GroupPlacement): string | undefined {
  const { group, incarnation, confIndex, voters, learners } = placement;
  if (!isCount(group) || !isCount(incarnation) || !isCount(confIndex)) return `group ${group} has invalid numbers`;
  if (!ascends(voters) || !ascends(learners)) return `group ${group} has node ids that do not ascend`;
  return rolesFault(placement);
}

function withGroup(table: RoutingTable, placement: GroupPlacement): RoutingTable {
  const fault = placementFault(placement);
  if (fault !== undefined) throw invalidTableChange('group', fault);
  const groups = [...table.groups.values()].filter((other) => other.group !== placement.group);
  return { ...table, version: table.version + 1, groups: groupMap([...groups, placement]) };
}

function groupMap(groups: readonly GroupPlacement[]): Map<number, GroupPlacement> {
  const map = new Map<number, GroupPlacement>();
  for (const placement of groups.toSorted((a, b) => a.group - b.group)) {
    if (map.has(placement.group)) throw invalidTableChange('groups', `group ${placement.group} is listed twice`);
    map.set(placement.group, placement);
  }
  return map;
}

function checked(table: RoutingTable): RoutingTable {
  const fault = routingTableFault(table);
  if (fault !== undefined) throw invalidTableChange('table', fault);
  return table;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function ascends(ids: readonly number[]): boolean {
  return ids.every((id, at) => Number.isSafeInteger(id) && id > (at === 0 ? 0 : (ids[at - 1] ?? 0)));
}

function invalidTableChange(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `the routing table was not changed: ${reason}` });
}
