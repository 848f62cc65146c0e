import { isFlotillaError } from '@flotilla/errors';
import type { GroupNode } from '@flotilla/node/internal/server';
import { othersOf } from '../member/other-members.js';
import type { SqliteMachine } from '../replica/sqlite-machine.js';
import { thisRuntime } from '../runtimes/sqlite-runtime.js';
import { COPY_REPORT, type CopyReport } from './copy-report.js';
import type { Copies } from './verdict.js';

const REPORT_TIMEOUT_MS = 2_000;

/** The reports of all members that have answered. They include this member's own. */
export interface Survey {
  readonly own: CopyReport;
  readonly copies: Copies;
}

/** Whether another member has a copy that is not known to be damaged, and that could replace this member's. */
export function hasBetterCopy({ own, copies }: Survey): boolean {
  return [...copies.values()].some(
    (copy) => copy !== own && !copy.isDamaged && copy.version >= Math.max(1, own.version),
  );
}

/** Asks the other members about their copies, and answers them. */
export class Surveys {
  readonly #node: GroupNode;
  readonly #machine: SqliteMachine;

  /** @param onDifference Hears the version at which an asking member differs */
  constructor(node: GroupNode, machine: SqliteMachine, onDifference: (version: number) => void) {
    this.#node = node;
    this.#machine = machine;
    node.requests.handle(COPY_REPORT, async (version) => {
      if (version !== undefined) onDifference(version);
      return this.#ownReport();
    });
  }

  /** @param differsAt Makes the others look whether their copies count at this version */
  async ask(differsAt?: number): Promise<Survey> {
    const node = this.#node;
    const copies = new Map<number, CopyReport>();
    const ask = async (id: number): Promise<void> =>
      void copies.set(id, await node.requests.call(id, COPY_REPORT, differsAt, { timeoutMs: REPORT_TIMEOUT_MS }));
    await Promise.allSettled(othersOf(node).current.map(ask));
    const own = this.#ownReport();
    return { own, copies: copies.set(node.id, own) };
  }

  #ownReport(): CopyReport {
    const { differences, position, isDamaged, isEmpty, notes } = this.#machine;
    const { current: difference, agreed } = differences;
    const { version, deviation } =
      difference?.before ?? (agreed !== undefined && agreed.version >= position.version ? agreed : position);
    return {
      version,
      deviation,
      isRunning: this.#node.refusal === undefined,
      isDamaged,
      isLost: isEmpty && difference === undefined && isFlotillaError(this.#node.refusal, 'GroupStopped'),
      difference,
      choices: notes.numbersOf('keep-copy'),
      upheld: notes.numbersOf('upheld'),
      folder: notes.folder,
      runtime: thisRuntime().name,
    };
  }
}
