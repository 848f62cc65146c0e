/** The longest id that the SPIFFE standard requires support for. Ids are ASCII. */
export const SPIFFE_ID_BYTES_MAX = 2_048;

const WORKLOAD_ID = /^spiffe:\/\/[a-z\d._-]{1,255}(?:\/(?!\.\.?(?:\/|$))[\w.-]+)+$/;

/**
 * Whether a value is the SPIFFE id of a workload: a trust domain in lower case, and a path without empty or relative
 * segments. It has no port, escapes, query or fragment, so two ids are the same only if their texts are.
 */
export function isSpiffeId(value: unknown): boolean {
  return typeof value === 'string' && value.length <= SPIFFE_ID_BYTES_MAX && WORKLOAD_ID.test(value);
}
