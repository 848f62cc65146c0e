// Decides to which version of an index a member's function belongs, by the entries that it gives for some states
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

/** A version that a function might belong to. */
export interface Candidate extends Ranked {
  /** For each example: what the longest running member of the version gives, or else what is stored for it. */
  readonly results: readonly Result[];
  /** Whether that member runs longer than this one. Undefined if no other live member holds the version. */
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

export type Chosen = Pick<Holding, 'indexVersion' | 'madeAtMs' | 'movedAtMs' | 'usesSide'>;
type Ranked = Chosen & Pick<Holding, 'claimsMain'>;

/**
 * Of the versions that a member agrees with, it takes the one that members keep in the main location, or else the
 * oldest. Without any, it makes one. Of two members that turn out to differ, the one that started later leaves.
 *
 * @param refuted The versions that the function is known to differ from. One leaves it if its members come to agree
 */
export function chooseVersion(held: Ranked | undefined, evidence: Evidence, refuted: Set<string>): Chosen {
  const agreeing = [];
  for (const candidate of evidence.candidates) {
    const pairs = candidate.results.flatMap((theirs, at) => {
      const own = evidence.results[at];
      return theirs === undefined || own === undefined ? [] : [theirs === own];
    });
    const isHeld = candidate.indexVersion === held?.indexVersion;
    // If only the stored entries of its own version differ, the leaders mend them.
    if (pairs.includes(false) && (!isHeld || candidate.isOfSenior === true)) refuted.add(candidate.indexVersion);
    // The states that have refuted it are still among the examples, so it now has members with other code.
    else if (candidate.isOfSenior !== undefined && !pairs.includes(false)) refuted.delete(candidate.indexVersion);
    const hasProof = pairs.length > 0 || candidate.isOfSenior !== undefined;
    // A member that runs stays away from a version that all have left.
    const isOpen = held === undefined || candidate.isOfSenior !== undefined;
    if (!isHeld && hasProof && isOpen && !isDeclared(candidate.indexVersion)) agreeing.push(candidate);
  }
  const [oldest] = [...(held === undefined ? [] : [held]), ...agreeing]
    .filter(({ indexVersion }) => !refuted.has(indexVersion))
    .sort((one, other) => Number(other.claimsMain) - Number(one.claimsMain) || byAge(one, other));
  if (oldest !== undefined) return chosenOf(oldest);
  // Members that start together with the same code come to the same id.
  let indexVersion = evidence.text;
  while (refuted.has(indexVersion)) indexVersion = checksumOf(indexVersion);
  return { indexVersion, madeAtMs: evidence.nowMs, movedAtMs: 0, usesSide: false };
}

/** The number of the first example on which the function differs from each candidate, if there is any. */
export function refutingExamples({ results, candidates }: Evidence): number[] {
  const differs = (theirs: Result, at: number): boolean =>
    theirs !== undefined && results[at] !== undefined && theirs !== results[at];
  return candidates.map((candidate) => candidate.results.findIndex(differs)).filter((at) => at >= 0);
}

/** A declared revision needs no evidence. The candidates only tell where its version is. */
export function declaredVersion(indexVersion: string, { candidates, nowMs }: Evidence): Chosen {
  const known = candidates.find((each) => each.indexVersion === indexVersion);
  return known === undefined ? { indexVersion, madeAtMs: nowMs, movedAtMs: 0, usesSide: false } : chosenOf(known);
}

function chosenOf({ indexVersion, madeAtMs, movedAtMs, usesSide }: Chosen): Chosen {
  return { indexVersion, madeAtMs, movedAtMs, usesSide };
}

function isDeclared(indexVersion: string): boolean {
  return indexVersion.startsWith('r');
}
