// Which entries a leader keeps for each instance of a machine. It follows from what the live members hold.
import { type IndexPlace, mainPlaceOf, sidePlaceOf } from '@flotilla/protocol/internal';
import type { CodedIndex } from './index-code.js';

/** What one member says about one index of its newest code. */
export interface Holding {
  readonly index: string;
  /** See `signatureOf`. By it, a caller that has the same code finds its edition. */
  readonly text: string;
  /** Members have the same one while no state is known for which their functions differ. */
  readonly edition: string;
  /** When the edition was made, in ms since 1970. It is 0 for one that a member found in the main place. */
  readonly madeAtMs: number;
  /** When it gave up its side place for the main one; 0 if it never has. */
  readonly movedAtMs: number;
  readonly claimsMain: boolean;
  readonly usesSide: boolean;
  /** While it uses both places: whether the main one is complete in all replicas of this member. */
  readonly hasMain: boolean;
}

/** The holdings of each live member. */
export type Holdings = ReadonlyMap<number, readonly Holding[]>;

/** A place whose entries a leader keeps. */
export interface PlannedPlace extends IndexPlace {
  readonly index: string;
  readonly edition: string;
  /** The members to ask for its entries. Undefined if the leader's own code gives them. */
  readonly holders: readonly number[] | undefined;
}

export interface IndexPlan {
  /** The version of the machine whose functions give the leader's own entries. */
  readonly version: number;
  /** In the order of their names. */
  readonly places: readonly PlannedPlace[];
  /** Those of the places, one after the other. */
  readonly signatures: string;
}

export function signaturesOf(places: readonly IndexPlace[]): string {
  return places.map(({ signature }) => signature).join('');
}

/** Below cluster level 8, a leader keeps just the indexes of the version in which commands run. */
export function planByText(version: number, indexes: readonly CodedIndex[]): IndexPlan {
  const places = indexes.map(({ name, signature }) => ({
    ...mainPlaceOf(name, signature),
    index: name,
    edition: signature,
    holders: undefined,
  }));
  return { version, places, signatures: signaturesOf(places) };
}

export function planOf(self: number, version: number, holdings: Holdings): IndexPlan {
  const all = [...holdings].flatMap(([node, own]) => own.map((holding) => ({ node, ...holding })));
  const places = [...Map.groupBy(all, ({ index, edition }) => `${index} ${edition}`).values()].flatMap((alike) => {
    const { index, edition } = alike[0] as Holding;
    const nodes = alike.map(({ node }) => node);
    const hasMain = mainOf(index, holdings)?.edition === edition;
    const hasSide = !hasMain || alike.some(({ usesSide }) => usesSide);
    return [...(hasMain ? [mainPlaceOf(index, edition)] : []), ...(hasSide ? [sidePlaceOf(index, edition)] : [])].map(
      (place) => ({ ...place, index, edition, holders: nodes.includes(self) ? undefined : nodes }),
    );
  });
  places.sort((one, other) => (one.name < other.name ? -1 : 1));
  return { version, places, signatures: signaturesOf(places) };
}

/**
 * The edition in the main place of an index. Of several that claim it, the oldest gets it, unless one has moved there
 * while that was out of reach.
 */
export function mainOf(index: string, holdings: Holdings): Holding | undefined {
  const all = [...holdings.values()].flat().filter((each) => each.index === index);
  const claiming = all.filter(({ claimsMain }) => claimsMain);
  return (claiming.length > 0 ? claiming : all).sort(
    (one, other) => other.movedAtMs - one.movedAtMs || byAge(one, other),
  )[0];
}

/** Sorts the oldest edition first. */
export function byAge(
  one: Pick<Holding, 'madeAtMs' | 'edition'>,
  other: Pick<Holding, 'madeAtMs' | 'edition'>,
): number {
  return one.madeAtMs - other.madeAtMs || (one.edition < other.edition ? -1 : Number(one.edition > other.edition));
}
