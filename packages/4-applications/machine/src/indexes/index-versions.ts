import { notReady, shown } from '@flotilla/errors/internal';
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
import { type IndexVersionParts, MachineIndexVersions } from './machine-index-versions.js';

/** The versions of the indexes of all machines on one member. It answers the other members. */
export class IndexVersions {
  readonly #parts: IndexVersionParts & { readonly machines: MachineTable };
  readonly #all: ReadonlyMap<string, MachineIndexVersions>;

  constructor(parts: IndexVersionParts & { readonly machines: MachineTable }) {
    const { peers, machines } = (this.#parts = parts);
    this.#all = new Map(
      machines.names.map((name) => [name, new MachineIndexVersions(parts, name, machines.codeOf(name) as MachineCode)]),
    );
    peers.handle(INDEX_VERSIONS, async (theirs, { node, hello }) =>
      this.of(theirs.machine).hear(node, hello.hostEpoch, theirs),
    );
    peers.handle(EXAMPLES, async ({ machine }) => this.of(machine).review.examplesToSend());
    peers.handle(VALUES, async (question) => this.#valuesFor(question));
  }

  /** @throws {FlotillaError} NotReady if this member does not run the machine */
  of(machine: string): MachineIndexVersions {
    const indexVersions = this.#all.get(machine);
    if (indexVersions === undefined) throw notReady(`this member does not run the machine ${shown(machine)}`);
    return indexVersions;
  }

  /** Call it several times a second. */
  tick(): void {
    for (const indexVersions of this.#all.values()) indexVersions.tick();
  }

  stop(): void {
    for (const indexVersions of this.#all.values()) indexVersions.stop();
  }

  async #valuesFor({ machine, indexVersions: wanted, states }: ValuesQuestion): Promise<Result[][]> {
    const indexVersions = this.of(machine);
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
