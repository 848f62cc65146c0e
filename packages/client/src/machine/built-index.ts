import { notReady, shown } from '@flotilla/errors/internal';
import { callOf, type IndexAnswer, type IndexAsker, settle } from '@flotilla/machine-format/internal';
import {
  builtPrefix,
  type GroupPosition,
  headKeyOf,
  type IndexPlace,
  keyInVshard,
  mainPlaceOf,
  sidePlaceOf,
  tagOfVshard,
} from '@flotilla/protocol/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { callAborted } from '../client-errors.js';
import type { RangeResult } from '../data/results.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import { askMember } from './send-calls.js';

/** The pause between two looks at an index that is being built is this share of the wait so far, within bounds (ms). */
const POLL = { share: 1 / 4, leastMs: 100, mostMs: 5_000 };

/** An index in the code of the caller. */
export interface OwnIndex {
  readonly asker: IndexAsker;
  /** The signatures of its function in all versions of the machine. */
  readonly texts: readonly string[];
}

/** A place of an index, with a revision of each group at which it is complete. */
export interface BuiltPlace extends IndexPlace {
  readonly revisions: readonly GroupPosition[];
  /** Whether the servers read a `Listing`. */
  readonly hasListings: boolean;
}

export interface IndexParts {
  readonly parts: CallerParts;
  readonly caller: { ownIndex?(name: string): OwnIndex | undefined };
  /** The last place of each index. It lets the two first reads of a search run at once. */
  readonly places: Map<string, IndexPlace>;
}

/** Finds the place in which the caller's edition of an index is complete (docs/internals/indexes.md). */
export class BuiltIndex {
  readonly #parts: IndexParts;
  readonly #machine: string;
  readonly #index: string;
  readonly #options: InstanceOptions;
  readonly #awaitsBuild: boolean;
  readonly #own: OwnIndex | undefined;

  constructor(
    parts: IndexParts,
    machine: string,
    index: string,
    { options, awaitsBuild = false }: { readonly options: InstanceOptions; readonly awaitsBuild?: boolean },
  ) {
    this.#parts = parts;
    this.#machine = machine;
    this.#index = index;
    this.#options = options;
    this.#awaitsBuild = awaitsBuild;
    this.#own = parts.caller.ownIndex?.(index);
  }

  /** Rejects with NotReady after the timeout. @param preferred The signature of a place that a cursor is of */
  async whenBuilt(preferred?: string): Promise<BuiltPlace> {
    const { parts, places: known } = this.#parts;
    const { runtime, settings } = parts;
    const { signal, timeoutMs = settings.requestTimeoutMs } = this.#options;
    const begun = runtime.now();
    for (const deadline = this.#awaitsBuild ? Infinity : begun + timeoutMs; ;) {
      const expected = known.get(this.#index);
      const [answer, counted] = await Promise.all([this.#ask(0, 'stale'), expected && this.#marksIn(expected, true)]);
      const places = this.#placesOf(answer);
      for (const place of places[1]?.signature === preferred ? places.toReversed() : places) {
        const marks = place.signature === expected?.signature ? counted : await this.#marksIn(place, true);
        if (marks?.count !== VSHARD_COUNT) continue;
        known.set(this.#index, place);
        return { ...place, revisions: marks.revisions, hasListings: answer.hasEditions === true };
      }
      if (runtime.now() >= deadline) throw await this.#notBuilt(answer);
      const pauseMs = Math.min(POLL.mostMs, POLL.share * (runtime.now() - begun), deadline - runtime.now());
      await delay(runtime, Math.ceil(Math.max(POLL.leastMs, pauseMs)), signal).catch((reason: unknown) =>
        Promise.reject(callAborted('find', reason, 'definite')),
      );
    }
  }

  /** Begins the keys of the marks of a place. */
  marksOf({ name, signature }: IndexPlace): string {
    return builtPrefix(this.#machine, name, signature);
  }

  /** Begins the marks of all side places. Undefined for a caller without the code, which needs no word of them. */
  get sideMarks(): string | undefined {
    return this.#own && `${builtPrefix(this.#machine, this.#index).slice(0, -1)}.`;
  }

  #placesOf({ signature, hasEditions, hasSide = false }: IndexAnswer): IndexPlace[] {
    // Below cluster level 8, the signature is that of the answering member's code.
    if (signature === undefined || (hasEditions !== true && this.#own?.texts.includes(signature) === false)) return [];
    return [mainPlaceOf(this.#index, signature), ...(hasSide ? [sidePlaceOf(this.#index, signature)] : [])];
  }

  #marksIn(place: IndexPlace, countOnly: boolean): Promise<RangeResult> {
    const wanted = countOnly ? { countOnly } : { keysOnly: true, limit: VSHARD_COUNT };
    return this.#parts.parts.client.range(
      { prefix: this.marksOf(place) },
      { ...readOptionsOf(this.#options), ...wanted },
    );
  }

  /** Says how far the build is, and asks the leader of a vShard without the index what it waits for. */
  async #notBuilt(answer: IndexAnswer): Promise<Error> {
    const place = this.#placesOf(answer).at(-1);
    const marks = new Set(place && (await this.#marksIn(place, false)).kvs.map((pair) => pair.keyText()));
    let obstacle = answer.signature === undefined ? answer.obstacle : 'not all members run the code that has it';
    if (place !== undefined) {
      let lacking = 0;
      while (lacking < VSHARD_COUNT - 1 && marks.has(keyInVshard(this.marksOf(place), lacking))) lacking++;
      ({ obstacle } = await this.#ask(lacking, this.#options.consistency));
    }
    const share = `${Math.floor((100 * marks.size) / VSHARD_COUNT)} % of it are done`;
    const reason = `the index ${shown(this.#index)} is being built`;
    return notReady(reason, {
      message: `${reason}, and ${share}; ${obstacle ?? 'try again, or give a longer timeoutMs'}`,
    });
  }

  async #ask(vshard: number, consistency: InstanceOptions['consistency'] = 'linearizable'): Promise<IndexAnswer> {
    const headKey = headKeyOf(tagOfVshard(vshard), this.#machine);
    const asker = this.#own?.asker;
    const batch = { question: 'index', calls: [callOf(this.#index, asker === undefined ? [] : [asker])] } as const;
    const outcome = await askMember(this.#parts.parts, headKey, batch, { ...this.#options, consistency }, asker?.node);
    return settle(outcome as Uint8Array) as IndexAnswer;
  }
}
