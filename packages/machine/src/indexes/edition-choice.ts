// Decides to which edition of an index a member's function belongs, by the entries that it gives for some states
// (docs/internals/indexes.md).
import { type IndexValues, NOT_STORED_YET } from './index-code.js';
import { byAge, type Holding } from './index-plan.js';
import { checksumOf } from './text-signature.js';

/** The entries that a function gives for a state, as one text. `FAILS` if it throws; undefined if that is not known. */
export type Result = string | undefined;
/** No encoded value looks like these. `OPEN`: the entries depend on a generated value that is not stored yet. */
export const FAILS = '!';
export const OPEN = '?';

export function resultOf({ values, failures }: IndexValues, index: string): string {
  return values.get(index)?.join('\n') ?? (failures.get(index) === NOT_STORED_YET ? OPEN : FAILS);
}

/** An edition that a function might belong to. */
export interface Candidate extends Ranked {
  /** For each example: what the longest running member of the edition gives, or else what is stored for it. */
  readonly results: readonly Result[];
  /** Whether that member runs longer than this one. Undefined if no other live member holds the edition. */
  readonly isOfSenior: boolean | undefined;
}

export interface Evidence {
  /** See `signatureOf`. */
  readonly text: string;
  /** What this member's function gives for each example. */
  readonly results: readonly Result[];
  readonly candidates: readonly Candidate[];
  readonly nowMs: number;
}

export type Chosen = Pick<Holding, 'edition' | 'madeAtMs' | 'movedAtMs' | 'usesSide'>;
type Ranked = Chosen & Pick<Holding, 'claimsMain'>;

/**
 * Of the editions that a member agrees with, it takes the one that members keep in the main place, or else the oldest.
 * Without any, it makes one. Of two members that turn out to differ, the one that started later leaves.
 *
 * @param refuted The editions that the function is known to differ from. One leaves it if its members come to agree
 */
export function chooseEdition(held: Ranked | undefined, evidence: Evidence, refuted: Set<string>): Chosen {
  const agreeing = [];
  for (const candidate of evidence.candidates) {
    const pairs = candidate.results.flatMap((theirs, at) => {
      const own = evidence.results[at];
      return theirs === undefined || own === undefined ? [] : [theirs === own];
    });
    const isHeld = candidate.edition === held?.edition;
    // If only the stored entries of its own edition differ, the leaders mend them.
    if (pairs.includes(false) && (!isHeld || candidate.isOfSenior === true)) refuted.add(candidate.edition);
    // The states that have refuted it are still among the examples, so it now has members with other code.
    else if (candidate.isOfSenior !== undefined && !pairs.includes(false)) refuted.delete(candidate.edition);
    const hasProof = pairs.length > 0 || candidate.isOfSenior !== undefined;
    // A member that runs stays away from an edition that all have left.
    const isOpen = held === undefined || candidate.isOfSenior !== undefined;
    if (!isHeld && hasProof && isOpen && !isDeclared(candidate.edition)) agreeing.push(candidate);
  }
  const [oldest] = [...(held === undefined ? [] : [held]), ...agreeing]
    .filter(({ edition }) => !refuted.has(edition))
    .sort((one, other) => Number(other.claimsMain) - Number(one.claimsMain) || byAge(one, other));
  if (oldest !== undefined) return chosenOf(oldest);
  // Members that start together with the same code come to the same id.
  let edition = evidence.text;
  while (refuted.has(edition)) edition = checksumOf(edition);
  return { edition, madeAtMs: evidence.nowMs, movedAtMs: 0, usesSide: false };
}

/** The number of the first example on which the function differs from each candidate, if there is any. */
export function refutingExamples({ results, candidates }: Evidence): number[] {
  const differs = (theirs: Result, at: number): boolean =>
    theirs !== undefined && results[at] !== undefined && theirs !== results[at];
  return candidates.map((candidate) => candidate.results.findIndex(differs)).filter((at) => at >= 0);
}

/** A declared revision needs no evidence. The candidates only tell where its edition is. */
export function declaredEdition(edition: string, { candidates, nowMs }: Evidence): Chosen {
  const known = candidates.find((each) => each.edition === edition);
  return known === undefined ? { edition, madeAtMs: nowMs, movedAtMs: 0, usesSide: false } : chosenOf(known);
}

function chosenOf({ edition, madeAtMs, movedAtMs, usesSide }: Chosen): Chosen {
  return { edition, madeAtMs, movedAtMs, usesSide };
}

function isDeclared(edition: string): boolean {
  return edition.startsWith('r');
}
