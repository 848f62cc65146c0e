import { convert, oneOf, utf8 } from '@flotilla/bytes/internal';
import type { PlannedMove } from '@flotilla/routing';
import { RequestId } from '../../host/peers/peer-requests.js';
import type { LeaderRequest } from '../control/through-leader.js';
import type { PlannedSplit } from './split-plan.js';

/** The result of a sweep, as plain JSON data. */
export interface SweepReport {
  /** When it ended, in ms since 1970. */
  readonly at: number;
  /** `planned`: it was a dry run and would have moved something. */
  readonly outcome: 'moved' | 'planned' | 'nothing' | 'skipped' | 'failed';
  /** One sentence, or empty if the moves need no explanation. */
  readonly remark: string;
  /**
   * `settled`: no move could improve the placement. `moving`: it will improve by itself. `blocked`: it needs an
   * operator, for the reasons in `remark`. Missing if the sweep was skipped or failed.
   */
  readonly placement?: 'settled' | 'moving' | 'blocked';
  readonly moves: readonly PlannedMove[];
  /** The split that the sweep began, or would begin. */
  readonly split?: PlannedSplit;
  /** The number of consecutive sweeps with this outcome. `at` is the time of the last. */
  readonly times: number;
}

/** Reports that are kept. */
const REPORTS_MAX = 200;

/**
 * The reports of the last sweeps, oldest first. Consecutive sweeps that did nothing for the same reason share a report.
 */
export class SweepLog {
  readonly #reports: SweepReport[] = [];

  get reports(): readonly SweepReport[] {
    return [...this.#reports];
  }

  /** Returns whether the report says something new. */
  add(report: SweepReport): boolean {
    const last = this.#reports.at(-1);
    const isSame = last?.outcome === report.outcome && last.remark === report.remark && report.outcome !== 'moved';
    if (isSame) this.#reports[this.#reports.length - 1] = { ...report, times: last.times + 1 };
    else this.#reports.push(report);
    if (this.#reports.length > REPORTS_MAX) this.#reports.shift();
    return !isSame;
  }
}

/** A request to the rebalancer: sweep now, plan without moving, or return the log. */
export type RebalanceQuestion = 'sweep' | 'dry-run' | 'log';

const REPORTS_BYTES_MAX = 4 * 1024 * 1024;

/** Asks group 0's leader, which answers with one report or with its log. */
export const REBALANCE: LeaderRequest<RebalanceQuestion, readonly SweepReport[]> = {
  id: RequestId.Rebalance,
  name: 'rebalance',
  forward: { id: RequestId.ForwardRebalance, name: 'forward rebalance' },
  question: oneOf('question for the rebalancer', ['sweep', 'dry-run', 'log']),
  answer: convert(
    utf8(REPORTS_BYTES_MAX),
    (json, reader): readonly SweepReport[] => {
      const reports: unknown = JSON.parse(json);
      return Array.isArray(reports) ? (reports as SweepReport[]) : reader.fail('reports that are not a list');
    },
    JSON.stringify,
  ),
};
