import { nothing, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';

/** The cluster level that the report needs. */
export const QUOTA_REPORT_LEVEL = 2;

/** A quota on memory that is used up. */
export interface QuotaReport {
  /** Its name, for people. */
  readonly quota: string;
  readonly used: number;
  readonly limit: number;
}

const NAME_BYTES_MAX = 64;

/** Tells other members that the sender is out of memory. Undefined: it has room again. */
export const QUOTA_REPORT: RequestKind<QuotaReport | undefined, undefined> = {
  id: RequestId.QuotaReport,
  name: 'report of a quota',
  fenced: false,
  open: false,
  question: optional(struct({ quota: utf8(NAME_BYTES_MAX), used: varint, limit: varint })),
  answer: nothing,
};
