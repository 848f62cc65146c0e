import { type ErrorCode, isFlotillaError, type Outcome, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import { BODY_MS, jsonReply, type Reply } from './exchange.js';

/** An error with a status of its own. Some have a code that only HTTP needs, since the client returns a value there. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: ErrorCode | 'NotFound' | 'MethodNotAllowed' | 'ConditionFailed' | 'LockHeld' | 'KeyReused' | 'Thrown';
  readonly outcome: Outcome;

  constructor(status: number, code: Refusal['code'], message: string, outcome: Outcome = 'definite') {
    super(message);
    this.status = status;
    this.code = code;
    this.outcome = outcome;
  }
}

/** All other codes mean that the cluster cannot answer now: 503. */
const STATUSES: { readonly [C in ErrorCode]?: number } = {
  Unauthorized: 401,
  PermissionDenied: 403,
  Conflict: 409,
  LeaseExpired: 409,
  SessionExpired: 409,
  Compacted: 410,
  KeyspaceDropped: 410,
  LimitExceeded: 413,
  InvalidArgument: 422,
  InvalidValue: 422,
  CursorInvalid: 422,
  FutureRevision: 422,
  TxnSpansVShards: 422,
  GroupNotFound: 422,
  Overloaded: 429,
  Internal: 500,
  Timeout: 504,
  QuotaExceeded: 507,
  StorageFull: 507,
};

/** If a repeat gets one of these statuses, the first request was not applied either. */
const SAME_FOR_REPEATS: ReadonlySet<number> = new Set([400, 412, 413, 422]);

/** The request does not match the OpenAPI document. */
export function badRequest(message: string): Refusal {
  return new Refusal(400, 'InvalidArgument', message);
}

/** The request matches the document, but makes no sense. */
export function unprocessable(message: string): Refusal {
  return new Refusal(422, 'InvalidArgument', message);
}

export function bodyTooLarge(bytesMax: number): Refusal {
  return new Refusal(413, 'LimitExceeded', `the body must have at most ${bytesMax} bytes; nothing was done`);
}

export function bodyTooSlow(): Refusal {
  return new Refusal(408, 'Timeout', `the body did not arrive within ${BODY_MS} ms; nothing was done`);
}

export function bodyIncomplete(): Refusal {
  return badRequest('the body is incomplete; nothing was done');
}

export function errorJson(thrown: unknown, mayBeApplied: boolean = false): { readonly error: object } {
  const error = thrown instanceof Refusal ? thrown : toFlotillaError(thrown);
  const { code } = error;
  const outcome = mayBeApplied ? 'unknown' : error.outcome;
  const doubt = outcome === error.outcome ? '' : '. An earlier request with this Idempotency-Key may have been applied';
  // The store's advice is for JavaScript.
  const message =
    (error instanceof Refusal ? error.message : reasonOf(error)).replace(
      'use a bigint',
      'send the operand as a string',
    ) + doubt;
  return { error: { code, message, outcome, details: 'details' in error ? error.details : {} } };
}

/** @param mayBeRepeat An earlier request with the same `Idempotency-Key` may have been applied */
export function errorReply(thrown: unknown, mayBeRepeat: boolean = false): Reply {
  const status = thrown instanceof Refusal ? thrown.status : (STATUSES[toFlotillaError(thrown).code] ?? 503);
  const answer = jsonReply(errorJson(thrown, mayBeRepeat && !SAME_FOR_REPEATS.has(status)), status);
  if (status === 401) answer.headers['www-authenticate'] = 'Bearer';
  if (status === 429 || status === 503) answer.headers['retry-after'] = String(secondsToWait(thrown));
  return answer;
}

/** Only for a rate is the wait known. Everything else may have passed in a moment. */
function secondsToWait(error: unknown): number {
  return isFlotillaError(error, 'Overloaded') ? Math.ceil((error.details.retryAfterMs ?? 1) / 1_000) : 1;
}
