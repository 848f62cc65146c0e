import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import type { RequestKind } from '../../host/peers/peer-requests.js';
import { RequestId } from '../../host/peers/request-ids.js';
import type { SweepReport } from './sweep-report.js';

/** What the rebalancer is asked for: a sweep now, what a sweep would do, or what the last ones did. */
export type RebalanceQuestion = 'sweep' | 'dry-run' | 'log';

const QUESTIONS: readonly RebalanceQuestion[] = ['sweep', 'dry-run', 'log'];
const REPORTS_BYTES_MAX = 4 * 1024 * 1024;

/** Asks group 0's leader, which answers with one report, or with those that it has. Needs cluster level 2. */
export const REBALANCE: RequestKind<RebalanceQuestion, readonly SweepReport[]> = {
  id: RequestId.Rebalance,
  name: 'rebalance',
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

/** The same, to be passed on to group 0's leader, which the sender cannot reach: one hop and no further. */
export const FORWARD_REBALANCE: RequestKind<RebalanceQuestion, readonly SweepReport[]> = {
  ...REBALANCE,
  id: RequestId.ForwardRebalance,
  name: 'forward rebalance',
};
