import { type Codec, flag, list, mapOf, struct, utf8, varint } from '@flotilla/bytes/internal';

/**
 * Who belongs to the group of a RaftNode, and where. It holds only what was committed, so two copies can be merged.
 * Members keep it in their catalogs and not in snapshots: one that was away needs it to accept the leader's connection.
 */
export interface Roster {
  /** The first members, ascending. */
  readonly founders: readonly number[];
  /** Whether the commands in the log are session envelopes. */
  readonly hasSessions: boolean;
  /** The index of the latest change of members; 0 if there was none. */
  readonly index: number;
  /** Empty until the first member is added. */
  readonly addresses: ReadonlyMap<number, string>;
  /** Ids that never return, ascending. */
  readonly removed: readonly number[];
}

/** Addresses by id, also as the context of the log entry that adds a member. */
export const ADDRESSES: Codec<ReadonlyMap<number, string>> = mapOf(varint, utf8());

export const ROSTER: Codec<Roster> = struct<Roster>({
  founders: list(varint),
  hasSessions: flag,
  index: varint,
  addresses: ADDRESSES,
  removed: list(varint),
});

/** The roster of a group whose members never changed. */
export function firstRoster(founders: Iterable<number>, hasSessions: boolean): Roster {
  return { founders: ascending(founders), hasSessions, index: 0, addresses: new Map(), removed: [] };
}

/** The current members, ascending, including those that do not vote yet. */
export function membersIn({ founders, addresses, removed }: Roster): readonly number[] {
  return ascending([...founders, ...addresses.keys()]).filter((id) => !removed.includes(id));
}

/** All that either knows; the later one decides an address. Returns `ours` itself if `theirs` adds nothing. */
export function mergeRosters(ours: Roster, theirs: Pick<Roster, 'index' | 'addresses' | 'removed'>): Roster {
  const [earlier, later] = theirs.index > ours.index ? [ours, theirs] : [theirs, ours];
  const addresses = new Map([...earlier.addresses, ...later.addresses]);
  const removed = ascending([...ours.removed, ...theirs.removed]);
  const isSame = later === ours && addresses.size === ours.addresses.size && removed.length === ours.removed.length;
  return isSame ? ours : { ...ours, index: later.index, addresses, removed };
}

function ascending(ids: Iterable<number>): number[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}
