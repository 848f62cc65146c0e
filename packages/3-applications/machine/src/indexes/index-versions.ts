import { raiseLevelNow } from '@flotilla/cluster/internal';
import { notReady, shown } from '@flotilla/errors/internal';
import { FeatureLevel } from '@flotilla/protocol/internal';
import type { MachineCode } from '../instance/machine-code.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { Result } from './version-choice.js';
import {
  decodeState,
  INDEX_VERSIONS,
  EXAMPLES,
  STATES_BYTES_MAX,
  VALUES,
  type ValuesQuestion,
} from './version-requests.js';
import { bytesOfText } from './index-code.js';
import { type IndexPlan, planByText } from './index-plan.js';
import { type IndexVersionParts, MachineIndexVersions } from './machine-index-versions.js';

/** The versions of the indexes of all machines on one member. It answers the other members. */
export class IndexVersions {
  readonly #parts: IndexVersionParts & { readonly machines: MachineTable };
  readonly #all: ReadonlyMap<string, MachineIndexVersions>;
  readonly #plansByText = new Map<string, IndexPlan>();

  constructor(parts: IndexVersionParts & { readonly machines: MachineTable }) {
    const { peers, machines } = (this.#parts = parts);
    this.#all = new Map(
      machines.names.map((name) => [name, new MachineIndexVersions(parts, name, machines.codeOf(name) as MachineCode)]),
    );
    peers.handle(INDEX_VERSIONS, async (theirs, { node, hello }) =>
      this.#require(theirs.machine).hear(node, hello.hostEpoch, theirs),
    );
    peers.handle(EXAMPLES, async ({ machine }) => this.#require(machine).review.examplesToSend());
    peers.handle(VALUES, async (question) => this.#valuesFor(question));
  }

  /** Undefined below cluster level 8, where the text of a function identifies its index. */
  of(machine: string): MachineIndexVersions | undefined {
    return this.#parts.node.mayUse(FeatureLevel.indexVersions) ? this.#all.get(machine) : undefined;
  }

  /** The same object for as long as nothing changes. @param version That in which commands run */
  planOf(machine: string, version: number): IndexPlan {
    const plan = this.of(machine)?.plan ?? this.#plansByText.get(`${machine} ${version}`);
    if (plan !== undefined) return plan;
    const byText = planByText(version, this.#parts.machines.codeOf(machine)?.indexes(version)?.all ?? []);
    this.#plansByText.set(`${machine} ${version}`, byText);
    return byText;
  }

  /** Whether `tick` is going to raise the level, since no member holds it back. */
  get awaitsLevel(): boolean {
    const { node, peers } = this.#parts;
    const members = [...node.topology().nodes.values()].filter(({ state }) => state !== 'decommissioned');
    return (
      [...this.#all.values()].some(({ isInUse }) => isInUse) &&
      members.every(({ id }) => (peers.understoodLevelOf(id) ?? 0) >= FeatureLevel.indexVersions)
    );
  }

  /** Call it several times a second. */
  tick(): void {
    const { node } = this.#parts;
    const lacking = [FeatureLevel.indexes, FeatureLevel.indexVersions].filter((level) => !node.mayUse(level));
    for (const indexVersions of this.#all.values()) {
      if (lacking.length === 0) indexVersions.tick();
      // A new or restored cluster would otherwise wait for its absent seeds.
      else if (indexVersions.isInUse) raiseLevelNow(node, lacking[0] as number);
    }
  }

  stop(): void {
    for (const indexVersions of this.#all.values()) indexVersions.stop();
  }

  #require(machine: string): MachineIndexVersions {
    const indexVersions = this.#all.get(machine);
    if (indexVersions === undefined) throw notReady(`this member does not run the machine ${shown(machine)}`);
    return indexVersions;
  }

  async #valuesFor({ machine, indexVersions: wanted, states }: ValuesQuestion): Promise<Result[][]> {
    const indexVersions = this.#require(machine);
    const own = indexVersions.holdings.get(this.#parts.peers.nodeId) ?? [];
    if (
      !wanted.every(({ index, indexVersion }) =>
        own.some((each) => each.index === index && each.indexVersion === indexVersion),
      )
    )
      throw notReady('this member has another version of the index');
    const names = wanted.map(({ index }) => index);
    let bytes = 0;
    return (await indexVersions.review.resultsOf(states.map(decodeState), names)).filter((results, at) => {
      for (const result of results) bytes += bytesOfText(result ?? '');
      return at === 0 || bytes <= STATES_BYTES_MAX;
    });
  }
}
