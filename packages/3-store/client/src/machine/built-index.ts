import { notReady, shown } from '@flotilla/errors/internal';
import { callOf, type IndexAnswer, type IndexAsker, settle } from '@flotilla/machine-format/internal';
import {
  builtPrefix,
  type GroupPosition,
  headKeyOf,
  type IndexLocation,
  keyInVshard,
  mainLocationOf,
  sideLocationOf,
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
}

/** A location of an index, with a revision of each group at which it is complete. */
export interface BuiltLocation extends IndexLocation {
  readonly revisions: readonly GroupPosition[];
}

export interface IndexParts {
  readonly parts: CallerParts;
  readonly caller: { ownIndex?(name: string): OwnIndex | undefined };
  /** The last location of each index. It lets the two first reads of a search run at once. */
  readonly locations: Map<string, IndexLocation>;
}

/** Finds the location in which the caller's version of an index is complete (docs/internals/indexes.md). */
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

  /** Rejects with NotReady after the timeout. @param preferred The signature of a location that a cursor is of */
  async whenBuilt(preferred?: string): Promise<BuiltLocation> {
    const { parts, locations: known } = this.#parts;
    const { runtime, settings } = parts;
    const { signal, timeoutMs = settings.requestTimeoutMs } = this.#options;
    const begun = runtime.now();
    for (const deadline = this.#awaitsBuild ? Infinity : begun + timeoutMs; ;) {
      const expected = known.get(this.#index);
      const [answer, counted] = await Promise.all([this.#ask(0, 'stale'), expected && this.#marksIn(expected, true)]);
      const locations = this.#locationsOf(answer);
      for (const location of locations[1]?.signature === preferred ? locations.toReversed() : locations) {
        const marks = location.signature === expected?.signature ? counted : await this.#marksIn(location, true);
        if (marks?.count !== VSHARD_COUNT) continue;
        known.set(this.#index, location);
        return { ...location, revisions: marks.revisions };
      }
      if (runtime.now() >= deadline) throw await this.#notBuilt(answer);
      const pauseMs = Math.min(POLL.mostMs, POLL.share * (runtime.now() - begun), deadline - runtime.now());
      await delay(runtime, Math.ceil(Math.max(POLL.leastMs, pauseMs)), signal).catch((reason: unknown) =>
        Promise.reject(callAborted('find', reason, 'definite')),
      );
    }
  }

  /** Begins the keys of the marks of a location. */
  marksOf({ name, signature }: IndexLocation): string {
    return builtPrefix(this.#machine, name, signature);
  }

  /** Begins the marks of all side locations. Undefined for a caller without the code, which needs no word of them. */
  get sideMarks(): string | undefined {
    return this.#own && `${builtPrefix(this.#machine, this.#index).slice(0, -1)}.`;
  }

  #locationsOf({ signature, hasSide = false }: IndexAnswer): IndexLocation[] {
    if (signature === undefined) return [];
    return [mainLocationOf(this.#index, signature), ...(hasSide ? [sideLocationOf(this.#index, signature)] : [])];
  }

  #marksIn(location: IndexLocation, countOnly: boolean): Promise<RangeResult> {
    const wanted = countOnly ? { countOnly } : { keysOnly: true, limit: VSHARD_COUNT };
    return this.#parts.parts.client.range(
      { prefix: this.marksOf(location) },
      { ...readOptionsOf(this.#options), ...wanted },
    );
  }

  /** Says how far the build is, and asks the leader of a vShard without the index what it waits for. */
  async #notBuilt(answer: IndexAnswer): Promise<Error> {
    const location = this.#locationsOf(answer).at(-1);
    const marks = new Set(location && (await this.#marksIn(location, false)).kvs.map((pair) => pair.keyText()));
    let obstacle = answer.signature === undefined ? answer.obstacle : 'not all members run the code that has it';
    if (location !== undefined) {
      let lacking = 0;
      while (lacking < VSHARD_COUNT - 1 && marks.has(keyInVshard(this.marksOf(location), lacking))) lacking++;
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
