import type { ClusterNode, Peers } from '@flotilla/cluster/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { absentState, NO_HEAD, type ShapedState, stateOf, type Steps } from '@flotilla/machine-format/internal';
import type { IndexLocation } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { MachineCode } from '../instance/machine-code.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { JobQueues } from '../replica/job-queues.js';
import { type Candidate, type Evidence, OPEN, refutingExamples, type Result, resultOf } from './version-choice.js';
import {
  type Announcement,
  decodeState,
  encodeState,
  EXAMPLES,
  type SentExample,
  STATES_BYTES_MAX,
  VALUES,
} from './version-requests.js';
import { type Example, EXAMPLES_MAX, examplesIn, storedResultOf } from './examples.js';
import type { CodedIndex } from './index-code.js';
import type { Holding } from './index-plan.js';

/** A member keeps this many of the last instances whose stored entries it has doubted. */
const DOUBTS_KEPT = 8;
/** After this long, a clock that counts seconds shows another time (ms). */
const CLOCK_STEP_MS = 1_010;

export interface ReviewParts {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly jobs: JobQueues;
  readonly committed: CommittedStates;
}

/** The member that speaks for a version: the one that has been running for the longest time. */
interface Speaker extends Holding {
  readonly node: number;
  readonly isSenior: boolean;
}

/** Gathers the evidence by which one member chooses its versions of a machine's indexes, and gives others theirs. */
export class VersionReview {
  readonly #parts: ReviewParts;
  readonly #machine: string;
  readonly #code: MachineCode;
  #doubts: readonly Example[] = [];
  #jobs = 0;

  constructor(parts: ReviewParts, machine: string, code: MachineCode) {
    this.#parts = parts;
    this.#machine = machine;
    this.#code = code;
  }

  /** This instance is among the examples from now on. */
  addDoubt(example: Example): void {
    this.#doubts = [example, ...this.#doubts.filter((each) => each !== example)].slice(0, DOUBTS_KEPT);
  }

  /** Rejects if a member does not answer. @param others What the other live members have announced */
  async evidence(
    own: Announcement,
    others: ReadonlyMap<number, Announcement>,
  ): Promise<(index: CodedIndex) => Evidence> {
    const { runtime, peers } = this.#parts;
    const indexes = this.#code.newestIndexes;
    const speakers = speakersAmong(peers.nodeId, own, others).filter(({ index }) =>
      indexes.some(({ name }) => name === index),
    );
    const stored = await this.#examplesWith(others, speakers);
    const examples = stored.length > 0 ? stored : [this.#initialExample()];
    const states = examples.map(({ state }) => state);
    const names = indexes.map(({ name }) => name);
    const [results, answers] = await Promise.all([
      this.resultsOf(states, names),
      Promise.all(speakers.map((speaker) => this.#ask(speaker, states))),
    ]);
    const theirs = await Promise.all(
      speakers.map((speaker, at) => {
        const own = results.map((each) => each[names.indexOf(speaker.index)]);
        return this.#withoutClocks(speaker, states, own, answers[at] ?? []);
      }),
    );
    return (index) => {
      const spoken = speakers.flatMap((speaker, at) =>
        speaker.index === index.name ? [{ ...speaker, results: theirs[at] ?? [], isOfSenior: speaker.isSenior }] : [],
      );
      const evidence = {
        text: index.signature,
        results: results.map((each) => each[indexes.indexOf(index)]),
        candidates: candidatesOf(index.name, spoken, examples),
        nowMs: Math.max(2, Math.floor(runtime.wallClock())),
      };
      // The instance may change or go, and the difference stays.
      for (const at of refutingExamples(evidence)) this.addDoubt(examples[at] as Example);
      return evidence;
    };
  }

  /**
   * The results of a member with the same function. If `migrate` reads a clock, its own results change with time, and
   * then a difference says nothing.
   */
  async #withoutClocks(
    { index, text }: Speaker,
    states: readonly ShapedState[],
    own: readonly Result[],
    theirs: readonly Result[],
  ): Promise<readonly Result[]> {
    const isAlike = this.#code.newestIndexes.some(({ signature }) => signature === text);
    const differs = (at: number): boolean =>
      (states[at] as ShapedState).version < this.#code.version && theirs[at] !== undefined && theirs[at] !== own[at];
    if (!isAlike || !states.some((_, at) => differs(at))) return theirs;
    await delay(this.#parts.runtime, CLOCK_STEP_MS);
    const later = await this.resultsOf(states, [index]);
    const varies = (at: number): boolean => later[at]?.[0] !== own[at] || own[at] === OPEN;
    return theirs.map((result, at) => (differs(at) && varies(at) ? own[at] : result));
  }

  /** Without instances, members still have one state to compare. The oldest version is the likeliest to be known. */
  #initialExample(): Example {
    return { state: this.#code.stateIn(this.#code.oldestVersion, absentState()), list: new Uint8Array(0), built: [] };
  }

  /** For each state, what some indexes of this member's newest code give. */
  resultsOf(states: readonly ShapedState[], names: readonly string[]): Promise<Result[][]> {
    const code = this.#code;
    return this.#inJob(function* () {
      const all = [];
      for (const state of states) {
        const values = code.indexValuesOf(code.version, stateOf(NO_HEAD, state));
        all.push(names.map((name) => (state.version > code.version ? undefined : resultOf(values, name))));
        yield;
      }
      return all;
    });
  }

  /** As many examples of this member as one answer holds. */
  async examplesToSend(): Promise<SentExample[]> {
    let left = STATES_BYTES_MAX;
    return (await this.#ownExamples()).flatMap((example) => {
      const state = example.state.size < left ? encodeState(example.state) : undefined;
      const bytes = (state?.length ?? Infinity) + example.list.length + 100 * example.built.length;
      if (state === undefined || bytes > left) return [];
      left -= bytes;
      return [{ ...example, state }];
    });
  }

  async #ownExamples(): Promise<Example[]> {
    const { groups, committed } = this.#parts;
    const stores = [...groups.groups()].flatMap((group): KvStore | [] => groups.machine(group)?.store ?? []);
    return [...this.#doubts, ...(await this.#inJob(() => examplesIn(stores, this.#machine, committed)))];
  }

  /** Members with doubts are always asked, and the others while the examples are few. */
  async #examplesWith(others: ReadonlyMap<number, Announcement>, speakers: readonly Speaker[]): Promise<Example[]> {
    const examples = await this.#ownExamples();
    for (const [node, { doubts }] of others) {
      const isNeeded = doubts > 0 || examples.length < EXAMPLES_MAX || speakers.some((each) => each.node === node);
      const sent = isNeeded ? await this.#parts.peers.call(node, EXAMPLES, { machine: this.#machine }) : [];
      examples.push(...sent.map((each) => ({ ...each, state: decodeState(each.state) })));
    }
    return examples;
  }

  async #ask({ node, index, indexVersion }: Speaker, states: readonly ShapedState[]): Promise<Result[]> {
    const results: Result[] = states.map(() => undefined);
    const left = states.flatMap((state, at) => {
      const bytes = encodeState(state);
      return bytes === undefined ? [] : [{ at, bytes }];
    });
    while (left.length > 0) {
      let total = 0;
      const sent = left.filter(({ bytes }) => (total += bytes.length) <= STATES_BYTES_MAX).map(({ bytes }) => bytes);
      const question = { machine: this.#machine, indexVersions: [{ index, indexVersion }], states: sent };
      const answer = await this.#parts.peers.call(node, VALUES, question);
      for (const [location, { at }] of left.splice(0, Math.max(1, answer.length)).entries())
        results[at] = answer[location]?.[0];
    }
    return results;
  }

  #inJob<T>(steps: () => Steps<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const job = function* (): Steps {
        resolve(yield* steps());
      };
      // Each has a queue of its own, since a command of another member may wait for it.
      this.#parts.jobs.add(`indexVersions ${this.#machine} ${this.#jobs++}`, job(), reject);
    });
  }
}

function speakersAmong(self: number, own: Announcement, others: ReadonlyMap<number, Announcement>): Speaker[] {
  const byStart = [[self, own] as const, ...others].sort(
    ([a, one], [b, other]) => one.startedAtMs - other.startedAtMs || a - b,
  );
  const ownRank = byStart.findIndex(([node]) => node === self);
  const all = byStart.flatMap(([node, { holdings = [] }], rank) =>
    node === self ? [] : holdings.map((holding) => ({ ...holding, node, isSenior: rank < ownRank })),
  );
  return [...Map.groupBy(all, ({ index, indexVersion }) => `${index} ${indexVersion}`).values()].map(
    ([first]) => first as Speaker,
  );
}

/** The versions that members hold, and those that the examples are stored in. */
function candidatesOf(index: string, spoken: readonly Candidate[], examples: readonly Example[]): Candidate[] {
  const indexVersionOf = ({ name, signature }: IndexLocation): string | undefined =>
    name === index ? signature : name.startsWith(`${index}.`) ? name.slice(index.length + 1) : undefined;
  const locations = examples.flatMap(({ built }) => built);
  const indexVersions = new Set([
    ...spoken.map(({ indexVersion }) => indexVersion),
    ...locations.flatMap((each) => indexVersionOf(each) ?? []),
  ]);
  return Array.from(indexVersions, (indexVersion) => {
    const held = spoken.find((each) => each.indexVersion === indexVersion);
    const results = examples.map(({ list, built }, at) => {
      const location = built.find((each) => indexVersionOf(each) === indexVersion);
      return held?.results[at] ?? (location && storedResultOf(list, location));
    });
    const usesSide = locations.some((each) => each.name !== index && indexVersionOf(each) === indexVersion);
    return {
      indexVersion,
      madeAtMs: Number(usesSide),
      movedAtMs: 0,
      usesSide,
      isOfSenior: undefined,
      claimsMain: false,
      ...held,
      results,
    };
  });
}
