import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import { RequestId } from '../../host/peers/peer-requests.js';
import type { LeaderRequest } from '../leaders/through-leader.js';
import type { SweepReport } from './sweep-report.js';

/** What the rebalancer is asked for: a sweep now, what a sweep would do, or what the last ones did. */
export type RebalanceQuestion = 'sweep' | 'dry-run' | 'log';

const QUESTIONS: readonly RebalanceQuestion[] = ['sweep', 'dry-run', 'log'];
const REPORTS_BYTES_MAX = 4 * 1024 * 1024;

/** Asks group 0's leader, which answers with one report, or with those that it has. Needs cluster level 2. */
export const REBALANCE: LeaderRequest<RebalanceQuestion, readonly SweepReport[]> = {
  id: RequestId.Rebalance,
  name: 'rebalance',
  forward: { id: RequestId.ForwardRebalance, name: 'forward rebalance' },
  fenced: false,
  open: false,
  question: {
    write: (writer, question) => writer.u8(QUESTIONS.indexOf(question)),
    read: (reader) => QUESTIONS[reader.u8()] ?? reader.fail('unknown question for the rebalancer'),
  },
  answer: {
    write: (writer, reports) => writer.bytes(utf8Encode(JSON.stringify(reports))),
    read: (reader) => {
      const reports: unknown = JSON.parse(utf8Decode(reader.bytes(REPORTS_BYTES_MAX)));
      return Array.isArray(reports) ? (reports as SweepReport[]) : reader.fail('reports that are not a list');
    },
  },
};
