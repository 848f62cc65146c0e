import { convert, oneOf, utf8 } from '@flotilla/bytes/internal';
import { RequestId } from '../../host/peers/peer-requests.js';
import type { LeaderRequest } from '../control/through-leader.js';
import type { SweepReport } from './sweep-report.js';

/** What the rebalancer is asked for: a sweep now, what a sweep would do, or what the last ones did. */
export type RebalanceQuestion = 'sweep' | 'dry-run' | 'log';

const REPORTS_BYTES_MAX = 4 * 1024 * 1024;

/** Asks group 0's leader, which answers with one report, or with those that it has. Needs cluster level 2. */
export const REBALANCE: LeaderRequest<RebalanceQuestion, readonly SweepReport[]> = {
  id: RequestId.Rebalance,
  name: 'rebalance',
  forward: { id: RequestId.ForwardRebalance, name: 'forward rebalance' },
  fenced: false,
  open: false,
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
