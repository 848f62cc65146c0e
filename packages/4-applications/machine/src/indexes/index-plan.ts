// Which entries a leader keeps for each instance of a machine. It follows from what the live members hold.
import { type IndexLocation, mainLocationOf, sideLocationOf } from '@flotilla/protocol/internal';

/** What one member says about one index of its newest code. */
export interface Holding {
  readonly index: string;
  /** See `signatureOf`. By it, a caller that has the same code finds its version. */
  readonly text: string;
  /** Members have the same one while no state is known for which their functions differ. */
  readonly indexVersion: string;
  /** When the version was made, in ms since 1970. It is 0 for one that a member found in the main location. */
  readonly madeAtMs: number;
  /** When it gave up its side location for the main one; 0 if it never has. */
  readonly movedAtMs: number;
  readonly claimsMain: boolean;
  readonly usesSide: boolean;
  /** While it uses both locations: whether the main one is complete in all replicas of this member. */
  readonly hasMain: boolean;
}

/** The holdings of each live member. */
export type Holdings = ReadonlyMap<number, readonly Holding[]>;

/** A location whose entries a leader keeps. */
export interface PlannedLocation extends IndexLocation {
  readonly index: string;
  readonly indexVersion: string;
  /** The members to ask for its entries. Undefined if the leader's own code gives them. */
  readonly holders: readonly number[] | undefined;
}

export interface IndexPlan {
  /** The version of the machine whose functions give the leader's own entries. */
  readonly version: number;
  /** In the order of their names. */
  readonly locations: readonly PlannedLocation[];
  /** Those of the locations, one after the other. */
  readonly signatures: string;
}

export function signaturesOf(locations: readonly IndexLocation[]): string {
  return locations.map(({ signature }) => signature).join('');
}

export function planOf(self: number, version: number, holdings: Holdings): IndexPlan {
  const all = [...holdings].flatMap(([node, own]) => own.map((holding) => ({ node, ...holding })));
  const locations = [...Map.groupBy(all, ({ index, indexVersion }) => `${index} ${indexVersion}`).values()].flatMap(
    (alike) => {
      const { index, indexVersion } = alike[0] as Holding;
      const nodes = alike.map(({ node }) => node);
      const hasMain = mainOf(index, holdings)?.indexVersion === indexVersion;
      const hasSide = !hasMain || alike.some(({ usesSide }) => usesSide);
      return [
        ...(hasMain ? [mainLocationOf(index, indexVersion)] : []),
        ...(hasSide ? [sideLocationOf(index, indexVersion)] : []),
      ].map((location) => ({ ...location, index, indexVersion, holders: nodes.includes(self) ? undefined : nodes }));
    },
  );
  locations.sort((one, other) => (one.name < other.name ? -1 : 1));
  return { version, locations, signatures: signaturesOf(locations) };
}

/**
 * The version in the main location of an index. Of several that claim it, the oldest gets it, unless one has moved
 * there while that was out of reach.
 */
export function mainOf(index: string, holdings: Holdings): Holding | undefined {
  const all = [...holdings.values()].flat().filter((each) => each.index === index);
  const claiming = all.filter(({ claimsMain }) => claimsMain);
  return (claiming.length > 0 ? claiming : all).sort(
    (one, other) => other.movedAtMs - one.movedAtMs || byAge(one, other),
  )[0];
}

/** Sorts the oldest version first. */
export function byAge(
  one: Pick<Holding, 'madeAtMs' | 'indexVersion'>,
  other: Pick<Holding, 'madeAtMs' | 'indexVersion'>,
): number {
  return (
    one.madeAtMs - other.madeAtMs ||
    (one.indexVersion < other.indexVersion ? -1 : Number(one.indexVersion > other.indexVersion))
  );
}
