// Amounts that the rows, the floors and the members share.
export const MIB: number = 2 ** 20;
/** The calls in flight, where a row makes many at once. */
export const CALLERS = 64;
/** For calls that move much data. */
export const PATIENT = { timeoutMs: 90_000 } as const;
