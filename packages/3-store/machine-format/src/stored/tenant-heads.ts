// Clients call tenants as they would call the instances of a machine.
import { ByteReader } from '@flotilla/bytes';
import { type FlotillaError, invalidArgument, isFlotillaError, limitExceeded } from '@flotilla/errors/internal';

/** The first byte of a head that is the record of a tenant. */
export const TENANT_HEAD_FORMAT = 3;

/**
 * The record stands where an instance has its head. So a tenant that has had a timer or an effect keeps its `Head`
 * under this suffix.
 */
export const WORK_SUFFIX = '/work';

/** When a tenant last changed, in ms since 1970. It is the last field of its record. */
export function timeOfRecord(record: Uint8Array): number {
  const reader = new ByteReader(record, 1);
  for (const field of ['varint', 'varint', 'u32', 'varint', 'u32'] as const) reader[field]();
  return reader.varint();
}

export function noStateInTenants(): FlotillaError<'InvalidArgument'> {
  return invalidArgument('state', 'a tenant is a database, and has no state to list or follow. Give a query');
}

/** The refusal of a write that is not a call. A client that meets it in a removal asks the leader instead. */
export function keysInTenants(reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('tenants', reason);
}

export function isRefusedForTenants(error: unknown): boolean {
  return isFlotillaError(error, 'InvalidArgument') && error.details.argument === 'tenants';
}

const TIME_OF_CALL = 'the time of a call';

/** The outcome of a call that its member has ended, since it did not end by itself. @param limitMs 0 if it had none */
export function endlessCall(message: string, limitMs: number = 0, ms: number = 0): FlotillaError<'LimitExceeded'> {
  return limitExceeded(TIME_OF_CALL, limitMs, ms, message);
}

/** A repeat of such a call would only block its tenant again. */
export function isEndlessCall(error: unknown): boolean {
  return isFlotillaError(error, 'LimitExceeded') && error.details.limit === TIME_OF_CALL;
}
