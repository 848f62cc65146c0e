import type { Entry } from './line-format.js';
import { badLine, type FoundObject, type InputPosition } from './object-splitter.js';

/** A dump may begin with this many empty values. */
const WITHHELD_MAX = 10_000;

/**
 * Refuses output of etcd that is not a whole dump: one that `--limit` has cut, or that `--keys-only` or `--count-only`
 * has made. etcd prints no field for an empty value either, so such pairs wait until another one has a value.
 */
export class EtcdDumpCheck {
  #withheld: Entry[] = [];
  #hasValues = false;
  #pairs = 0;
  /** The last answer, if it said that there are more keys. */
  #cut: { readonly place: InputPosition; readonly pairs: number; readonly count: number } | undefined;

  /**
   * The entries that may be written now.
   *
   * @param entry Undefined for the object around etcd's pairs
   * @throws {FlotillaError} InvalidArgument
   */
  take(found: FoundObject, entry: Entry | undefined): Entry[] {
    if (entry === undefined) {
      this.#endAnswer(found);
      return [];
    }
    if (found.isInKvs) this.#pairs++;
    this.#hasValues ||= entry.lacksValue !== true;
    this.#withheld.push(entry);
    if (this.#hasValues) return this.#withheld.splice(0);
    if (this.#withheld.length > WITHHELD_MAX) this.#refuseKeysOnly();
    return [];
  }

  /** Call it at the end of the input. @throws {FlotillaError} InvalidArgument */
  end(): void {
    this.#refuseKeysOnly();
    this.#refuseCut();
  }

  #endAnswer(found: FoundObject): void {
    const answer = JSON.parse(found.text) as { readonly more?: unknown; readonly count?: unknown };
    // etcd's gateway writes numbers as strings.
    const [pairs, count] = [this.#pairs, Number(answer.count ?? 0)];
    // The next page of a dump counts all keys that the last one lacked.
    if (this.#cut !== undefined && count < this.#cut.count - this.#cut.pairs) this.#refuseCut();
    this.#cut = answer.more === true || (pairs === 0 && count > 0) ? { place: found, pairs, count } : undefined;
    this.#pairs = 0;
    if (this.#cut !== undefined) return;
    this.#refuseKeysOnly();
    this.#hasValues = false;
  }

  #refuseKeysOnly(): void {
    const [first] = this.#withheld;
    if (first === undefined) return;
    const advice = 'Dump them without --keys-only. If the values really are empty, add "value":"" to the first pair';
    throw badLine(first, `etcd's pairs have no values. ${advice}`);
  }

  #refuseCut(): void {
    if (this.#cut === undefined) return;
    const { place, pairs, count } = this.#cut;
    const extent = count > pairs ? `it has ${pairs} of ${count} keys` : 'it says that there are more keys';
    throw badLine(place, `etcd's output is incomplete: ${extent}. Dump them without --limit and --count-only`);
  }
}
